/** Expires the leases of the last state, because the log of a healthy fleet may never call their `onOutcome`. */
import * as Effect from "effect/Effect"
import type { Command } from "../../StateMachine.ts"
import type { Slot } from "../service/machine/slot.ts"
import type { Lockstep } from "./lockstep.ts"
import type { Definition, Release } from "./release.ts"
import type { ServicePair } from "./servicePair.ts"
import type { Tally } from "./tally.ts"

/** The number of leases that expire in each field. */
const maxLeases = 100

const place = "the expiry of a stored lease"

/** An expiry only has to name the term of its own entry. */
const term = 1

/** The index and the cluster time after the last entry. */
interface End {
  readonly index: number
  readonly now: number
}

/** The commands with which a leader on this release ends the leases of a service. */
const definitionsIn = ({ commands }: Release, service: string): ReadonlyArray<Definition> =>
  [...commands.values()].filter(({ id, operation }) => id === service && operation.expiriesIn && !operation.isPrevious)

const expiriesOf = (release: Release, { name, operation }: Definition, { state }: Slot, { index, now }: End) =>
  (operation.expiriesIn?.(state, term, maxLeases) ?? []).map((payload, offset): Command => ({
    payload: release.toLog(name, payload),
    position: { term, index: index + offset },
    now
  }))

const expireIn = Effect.fnUntraced(function*(lockstep: Lockstep, pair: ServicePair, end: End, tally: Tally) {
  const { newVersions, next, old } = lockstep
  const shared = definitionsIn(old, pair.id).filter(({ own }) => own in pair.next.service.described.commands)
  // A renamed field, or a version without `previousOutcome`, has nothing to be compared with.
  for (const definition of definitionsIn(next, pair.id)) {
    if (shared.some(({ operation }) => operation.leases === definition.operation.leases)) continue
    for (const command of expiriesOf(next, definition, pair.next, end)) {
      tally.add(yield* newVersions.command(pair, next.receive(command), place))
    }
  }
  const commands = shared.flatMap((definition) => expiriesOf(old, definition, pair.old, end))
  if (commands.length === 0) return
  const { states } = pair
  const kept = [pair.old, pair.next].map((slot) => ({ slot, ...slot.capture() }))
  for (const command of commands) tally.add(yield* lockstep.apply(command, place))
  const disagreements = pair.checkComputed(pair.states)
  // The final checks report those that the last states have too.
  if (disagreements.length > 0 && pair.checkComputed(states).length === 0) tally.add(disagreements)
  for (const { isDerived, slot, state } of kept) {
    slot.set(state)
    slot.isDerived = isDerived
  }
})

/** Compares the expiries like logged commands, and then puts the last states back. */
export const expire = (lockstep: Lockstep, end: End, tally: Tally): Effect.Effect<void> =>
  Effect.forEach(
    lockstep.pairs.filter(({ isComparable }) => isComparable),
    (pair) => expireIn(lockstep, pair, end, tally),
    { discard: true }
  )
