/** Waits for a new member to catch up, and reports its progress. */
import type { Explain, LogPosition } from "effect-raft/engine"
import * as Monotonic from "effect-raft/shared/Monotonic"
import * as Effect from "effect/Effect"
import type { Cluster } from "../connection/connect.ts"
import * as FindLeader from "../connection/findLeader.ts"
import * as Timeout from "../connection/timeout.ts"
import * as UnreachableHints from "../connection/unreachableHints.ts"
import { Failure } from "../terminal/failure.ts"
import * as Progress from "../terminal/progress.ts"
import * as SnapshotText from "../terminal/snapshotText.ts"
import * as FeatureLevel from "./featureLevel.ts"

/** The time without a response after which a member is reported as unresponsive, in milliseconds. */
const unresponsiveAfter = 2000

/**
 * Whether the leader has learned the member's match index. If not, the reported lag is only an estimate.
 */
export const isKnown = ({ match, mode }: Pick<Explain.MemberView, "match" | "mode">): boolean =>
  match > 0 || mode !== "probe"

/** Describes the member's replication progress, or returns undefined if the leader does not track it. */
export const print = (
  { id, log, members }: { readonly id: LogPosition.NodeId } & Pick<Explain.Explanation, "log" | "members">
): string | undefined => {
  const view = members.find((member) => member.id === id)
  if (view === undefined) return undefined
  if (isUnresponsive(view)) {
    return `${id} is not responding to the leader. Check that it is running at this address.`
  }
  if (view.isSnapshotWithheld === true) return `${id} ${SnapshotText.withheld}`
  if (view.snapshot !== undefined) return `${id} has ${SnapshotText.progress(view.snapshot)}`
  return `${id} has ${view.match} of ${log.last} entries`
}

/** Whether the member is not responding to the leader, which may already be trying to send it a snapshot. */
const isUnresponsive = ({ heardAgo, mode, snapshot }: Explain.MemberView): boolean =>
  (mode === "probe" || snapshot?.stored === 0) && heardAgo > unresponsiveAfter

/** Reports a node that the members reject, because it lacks their feature level. */
const checkLevel = ({ operator }: Cluster, id: LogPosition.NodeId, level: number): Effect.Effect<string | undefined> =>
  Effect.match(operator.node(id).status, {
    onFailure: () => undefined,
    onSuccess: (status) => status.supportedFeatureLevel < level ? FeatureLevel.tooOld(id, level) : undefined
  })

export const progressOf = (cluster: Cluster, id: LogPosition.NodeId): Effect.Effect<string | undefined> =>
  FindLeader.find(cluster).pipe(
    Effect.flatMap(({ node, status }) =>
      Effect.flatMap(node.explain(), (explanation) => {
        const progress = print({ id, ...explanation })
        const address = status.members.find((member) => member.id === id)?.address
        if (address === undefined || !explanation.members.some((view) => view.id === id && isUnresponsive(view))) {
          return Effect.succeed(progress)
        }
        // The leader does not report a reason, so probe the node from this machine.
        return Effect.flatMap(cluster.probe(id, address), (reason) =>
          reason === undefined
            ? Effect.map(checkLevel(cluster, id, status.featureLevel), (problem) => problem ?? progress)
            : Effect.succeed(`${progress} ${UnreachableHints.atAddress(reason)}`))
      })
    ),
    Effect.catch(() => Effect.succeed("waiting for a leader"))
  )

/**
 * Returns a string that changes whenever the member makes progress. Returns undefined if the leader is unavailable or
 * the member is not awaiting promotion. Neither case is a stall: the next leader continues the change, or the change is
 * about to complete.
 */
const progressKey = (cluster: Cluster, id: LogPosition.NodeId): Effect.Effect<string | undefined> =>
  FindLeader.find(cluster).pipe(
    Effect.flatMap(({ node }) => Effect.all([node.summary, node.explain()], { concurrency: 2 })),
    Effect.map(([{ membership }, { members }]) => {
      const view = members.find((member) => member.id === id)
      return membership.promoting.includes(id) ? `${view?.match} ${view?.snapshot?.stored}` : undefined
    }),
    Effect.orElseSucceed(() => undefined)
  )

/** Completes once the member has made no progress for `limit` milliseconds. */
const awaitStall = Effect.fnUntraced(function*(cluster: Cluster, id: LogPosition.NodeId, limit: number) {
  let last: string | undefined
  let since = yield* Monotonic.now
  while (true) {
    const found = yield* progressKey(cluster, id)
    const time = yield* Monotonic.now
    if (found === undefined || found !== last) since = time
    else if (time - since >= limit) return
    last = found
    yield* Effect.sleep("500 millis")
  }
})

export const timeout = Timeout.flag("Maximum time to wait while the new voter makes no progress")

export interface WaitOptions {
  readonly cluster: Cluster
  /** The new member. */
  readonly id: LogPosition.NodeId
  /** The `--timeout` value as typed: the maximum time without progress. */
  readonly timeout: string
  /** Printed on timeout: the state of the change and how to cancel it. */
  readonly pendingMessage: string
}

/** Waits for a membership change, and times out if the new member stalls. A timeout does not cancel the change. */
export const during = Effect.fnUntraced(function*<A, E, R>(
  change: Effect.Effect<A, E, R>,
  { cluster, id, pendingMessage, timeout }: WaitOptions
) {
  const limit = yield* Timeout.read(timeout)
  const failOnStall = Effect.gen(function*() {
    yield* awaitStall(cluster, id, limit)
    const reason = (yield* progressOf(cluster, id)) ?? `${id} has made no progress`
    const message = `Timed out after ${timeout}: ${reason}\n${pendingMessage} To keep waiting, run the command again.`
    return yield* new Failure({ code: 1, sentence: message })
  })
  return yield* Progress.during(Effect.raceFirst(change, failOnStall), progressOf(cluster, id))
})
