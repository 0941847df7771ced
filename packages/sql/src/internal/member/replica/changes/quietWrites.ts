/**
 * Keeps a write that leaves no job waiting from waking this member's job queues, and from being applied early for them.
 * The mark is searched in the encoded command. A false match only delays a job, because queues still see every change.
 */
import type { Command } from "effect-raft/StateMachine"
import type { Reactivity } from "effect/reactivity/Reactivity"
import { Buffer } from "node:buffer"
import { type MemberFeed, quietMark } from "../../../client/queue/memberFeed.ts"
import { foldCase } from "../../../statements/parsing/scanner.ts"
import type { ApplyPipeline } from "../../../workers/applyPipeline.ts"
import type { ChangeFeed } from "../../remote/changeFeed.ts"
import type { Observer } from "./observers.ts"
import { subscriptionsOf } from "./subscriptions.ts"

const isQuiet = ({ payload }: Command): boolean =>
  Buffer.from(payload.buffer, payload.byteOffset, payload.length).includes(quietMark)

/** Call it after `ObservedTables.make`, whose rule it narrows. */
export const make = (
  pipeline: Pick<ApplyPipeline, "isEmpty" | "isObserved"> | undefined,
  reactivity: Reactivity,
  feed: Pick<ChangeFeed, "isAwaited">
): MemberFeed & Observer => {
  let queues = 0
  /** Whether all commands whose changes may not have been reported yet are quiet. */
  let areQuiet = false
  if (pipeline !== undefined) {
    const { isObserved } = pipeline
    const subscriptions = subscriptionsOf(reactivity)
    const hasOnlyQueues = () => !feed.isAwaited && [...subscriptions.values()].reduce((a, b) => a + b, 0) === queues
    pipeline.isObserved = (command) => !(queues > 0 && isQuiet(command) && hasOnlyQueues()) && isObserved(command)
  }
  return {
    beforeApply: (commands) => {
      areQuiet = queues > 0 && (areQuiet || pipeline?.isEmpty !== false) && commands.every(isQuiet)
    },
    beforeRestore: () => void (areQuiet = false),
    watch: (table, onChange) => {
      const cancel = reactivity.registerUnsafe([foldCase(table)], () => onChange(areQuiet))
      queues++
      return () => {
        queues--
        cancel()
      }
    }
  }
}
