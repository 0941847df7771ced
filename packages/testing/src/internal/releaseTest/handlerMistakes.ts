/**
 * Finds the handlers of the new version that a node at feature level 5 fails or refuses. A comparison cannot, because
 * both versions fail alike. A `previous` handler may keep its mistake, because it must behave as the deployed one.
 */
import * as SealedHandlers from "effect-raft/integration/SealedHandlers"
import { CommandFailed } from "effect-raft/StateMachine"
import * as Effect from "effect/Effect"
import { isPrevious } from "./commandVersions.ts"
import { Node, timeAfter } from "./machineNode.ts"
import type { Step } from "./randomCommands.ts"
import { capabilitiesOf, type Failure, type Versions } from "./upgrade.ts"
import { leavesOf } from "./valuePool.ts"

/** Sums and products of larger numbers overflow `Schema.Int` in a correct handler. */
const maxOrdinary = 100_000

const isOrdinary = ({ json }: Step): boolean =>
  leavesOf(json, new Set()).every(({ value }) =>
    typeof value === "number" ? Math.abs(value) <= maxOrdinary : !/^(?:NaN|-?Infinity|-?\d{6,})$/.test(value)
  )

/** These mistakes do not depend on the values, so a correct handler makes them for no payload. */
const isUnconditional = ({ mistake }: SealedHandlers.Found): boolean =>
  mistake === "ChangesInPlace" || mistake === "NotDeterministic"

/** Runs the commands on the new version, and returns those that a node does not refuse as random. */
export const run = Effect.fnUntraced(function*(versions: Versions, steps: ReadonlyArray<Step>) {
  const { after } = versions
  const { next: agreed } = yield* capabilitiesOf(versions, "new")
  const node = new Node(yield* after.machine, 2)
  const refused = new Set<Step>()
  let hasOrdinaryValues = true
  let now = 0
  for (const [offset, step] of steps.entries()) {
    const expectNo = (found: SealedHandlers.Found | undefined): Effect.Effect<void, Failure> =>
      found !== undefined && (hasOrdinaryValues || isUnconditional(found))
        ? Effect.fail({ _tag: "Mistaken", steps: offset + 1, why: found.message })
        : Effect.void
    const later = timeAfter(step.delay, now, node.due(agreed))
    yield* node.apply(undefined, offset + 1, { now: later, hasPassed: later > now, agreed })
    now = later
    yield* expectNo(node.deadlineMistake)
    hasOrdinaryValues &&= isOrdinary(step)
    const refusal = yield* node.refusalOf(step, offset + 1)
    if (refusal?.mistake === "NotDeterministic") refused.add(step)
    // The comparison reports a command that the new version cannot apply.
    const applied = Effect.orElseSucceed(
      node.apply(step, offset + 1, { now, hasPassed: false, agreed }),
      () => undefined
    )
    const reply = refusal === undefined ? yield* applied : undefined
    if (isPrevious(after, step.name)) continue
    yield* expectNo(reply instanceof CommandFailed ? SealedHandlers.find(reply.defect) : refusal)
  }
  return steps.filter((step) => !refused.has(step))
})

/**
 * Fails with the commands that lead to the first mistake. Otherwise returns the commands that would enter the log.
 */
export const check = (versions: Versions, steps: ReadonlyArray<Step>) => {
  const attempt = (some: ReadonlyArray<Step>) =>
    Effect.mapError(run(versions, some), (failure) => ({ failure, steps: some }))
  return Effect.tap(attempt(steps), () => steps.every(isOrdinary) ? Effect.void : attempt(steps.filter(isOrdinary)))
}
