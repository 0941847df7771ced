/** Marks a database that has diverged from the majority, so that it is rebuilt at the next startup. */
import type { RaftStatus } from "effect-raft/Raft"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"

/** The polling interval for alarms, in milliseconds. */
const pollInterval = 1000

/** Whether an alarm raised at or after `since` reports that this node has diverged from the majority. */
const hasDiverged = ({ alarms = [], id, members }: RaftStatus, since: number): boolean =>
  alarms.some((alarm) => {
    const differing = alarm.kind === "state" && alarm.since >= since ? alarm.about.split(", ") : []
    return differing.includes(id) && 2 * differing.length < members.length
  })

interface Node {
  readonly status: Effect.Effect<RaftStatus>
}

/**
 * Runs `markForDiscard` once this node has diverged from the majority. Alarms from before this startup are ignored,
 * because that database has already been discarded.
 */
export const watch = Effect.fnUntraced(
  function*({ status }: Node, markForDiscard: Effect.Effect<void>) {
    const since = yield* Clock.currentTimeMillis
    const check = Effect.gen(function*() {
      if (!hasDiverged(yield* status, since)) return false
      yield* markForDiscard
      yield* Effect.logError(
        "Restart this node to rebuild its database from its latest snapshot and its log"
      )
      return true
    })
    // Check again on interruption, because an operator may stop the node as soon as the alarm is raised.
    while (!(yield* check)) yield* Effect.onInterrupt(Effect.sleep(pollInterval), () => check)
  }
)
