/**
 * Counts the processes that have died while they held an outbox's item.
 *
 * A holder marks its first item by acquiring a lock of its own, and releases that marker unless it dies or is
 * blocked. The markers that remain are the count. This needs no new state, so it works at every feature level. Later
 * items are not marked, because that would triple the writes: one that kills its process is the next holder's first
 * item.
 */
import * as Effect from "effect/Effect"
import * as Hash from "effect/Hash"
import { Locks } from "../../Locks.ts"
import { releaseBestEffort } from "../coordination/bestEffortRelease.ts"
import type { Gate } from "../work/shutdown.ts"
import { defaultAttempts } from "./retries.ts"
import type { Survive } from "./survival.ts"

/** The markers of an item that a command has removed expire after this many milliseconds. */
const markerLifetime = 7 * 24 * 60 * 60_000

export interface Deaths {
  /** How many processes have died with the item, up to `defaultAttempts`. */
  readonly deaths: number
  /** Marks the item. It precedes the first run directly, so that an item that waits for its turn is not charged. */
  readonly mark: Effect.Effect<void>
}

export const uncounted: Deaths = { deaths: 0, mark: Effect.void }

/** The item's marker lasts until the scope closes. */
export const count = Effect.fnUntraced(function*(outbox: string, item: unknown, gate: Gate, survive: Survive) {
  const locks = yield* Locks
  const hash = Hash.hash(item)
  const nameOf = (death: number) => `effect-raft/outbox ${outbox} ${hash} ${death}`
  const unmark = (death: number) => {
    const name = nameOf(death)
    return Effect.flatMap(
      locks.Token({ name }),
      (token) => token === undefined ? Effect.void : locks.Release({ name, token })
    )
  }
  const release = (death: number) => releaseBestEffort(unmark(death))
  let deaths = 0
  let hasMarked = false
  yield* Effect.addFinalizer(({ _tag }) => {
    if (_tag === "Success") {
      return Effect.forEach(Array.from({ length: deaths + 1 }, (_, death) => death), release, { discard: true })
    }
    if (!hasMarked) return Effect.void
    return gate.isStopping() ? release(deaths) : survive(unmark(deaths))
  })
  // A failed request must not stop the outbox, so it only leaves this attempt uncounted.
  const isMarked = () =>
    Effect.match(locks.Token({ name: nameOf(deaths) }), {
      onSuccess: (token) => token !== undefined,
      onFailure: () => false
    })
  while (deaths < defaultAttempts && (yield* isMarked())) deaths++
  const acquire = Effect.suspend(() => {
    hasMarked = true
    return Effect.ignore(locks.Acquire({ name: nameOf(deaths), millis: markerLifetime, at: 0 }))
  })
  return { deaths, mark: deaths < defaultAttempts ? yield* Effect.cached(acquire) : Effect.void }
})
