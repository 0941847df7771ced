/** Gives up a database that is not that of the other members. */
import type { RaftStatus } from "effect-raft/Raft"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"

/** How often the alarms are looked at, in milliseconds. */
const pause = 1000

/** Whether a majority has another state than this node, as an alarm says that is not older than `since`. */
const isOutvoted = ({ alarms = [], id, members }: RaftStatus, since: number): boolean =>
  alarms.some((alarm) => {
    const differing = alarm.kind === "state" && alarm.since >= since ? alarm.about.split(", ") : []
    return differing.includes(id) && 2 * differing.length < members.length
  })

interface Node {
  readonly status: Effect.Effect<RaftStatus>
}

/**
 * Runs `giveUp` once a majority has another state than this node. An alarm from before this start does not count: what
 * it was about has been given up then.
 */
export const watch = Effect.fnUntraced(
  function*({ status }: Node, giveUp: Effect.Effect<void>) {
    const since = yield* Clock.currentTimeMillis
    const look = Effect.gen(function*() {
      if (!isOutvoted(yield* status, since)) return false
      yield* giveUp
      yield* Effect.logError(
        "Start this node again: it then makes its database anew, from its log and its last snapshot"
      )
      return true
    })
    // An operator may stop the node as soon as the alarm is there.
    while (!(yield* look)) yield* Effect.onInterrupt(Effect.sleep(pause), () => look)
  }
)
