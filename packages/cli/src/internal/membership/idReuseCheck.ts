/**
 * Rejects reuse of a former member's ID with an empty disk.
 *
 * A member that was offline may have missed the removal, and may never have learned the former member's disk ID. It
 * would count the new node's vote as the former member's, although the new node has none of the former member's votes
 * or entries. Together, the outdated member and the new node could elect a leader that lacks acknowledged commands. An
 * ID therefore stays bound to its disk after removal.
 *
 * The check searches the members' event histories. The histories are bounded, so the check is best effort.
 */
import type { LogPosition } from "effect-raft/engine"
import type { Unreachable } from "effect-raft/RaftError"
import type { TransportError } from "effect-raft/Transport"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Connect from "../connection/connect.ts"
import * as FindLeader from "../connection/findLeader.ts"
import * as UnreachableHints from "../connection/unreachableHints.ts"
import { nothingChanged } from "../terminal/failure.ts"

/**
 * Event kinds that prove a node was in contact with a leader. `lost` is excluded, because it can also be recorded for a
 * node that never ran.
 */
const participationKinds: ReadonlyArray<string> = ["started", "stopped", "failed", "crashed", "returned"]

/** Timeout for fetching a member's history, in milliseconds. */
const historyTimeout = 2000

const hasParticipated = (
  cluster: Connect.Cluster,
  id: LogPosition.NodeId,
  members: ReadonlyArray<LogPosition.NodeId>
) =>
  Effect.forEach(
    members,
    (member) =>
      (cluster.operator.node(member).history ?? Effect.succeed([])).pipe(
        Effect.timeout(historyTimeout),
        Effect.orElseSucceed(() => [])
      ),
    { concurrency: "unbounded" }
  ).pipe(
    Effect.map((histories) =>
      histories.flat().some(({ kind, node }) => node === id && participationKinds.includes(kind))
    )
  )

const explain = (error: Unreachable | TransportError): string =>
  error._tag === "Unreachable" ? UnreachableHints.atAddress(error) : error.message

/** Fails if this ID belonged to a former member and the node at `address` does not have that member's disk. */
export const check = Effect.fnUntraced(function*(cluster: Connect.Cluster, id: LogPosition.NodeId, address: string) {
  const leader = yield* Effect.option(FindLeader.find(cluster))
  // Without a leader the change is rejected anyway, and a current member needs no check.
  if (leader._tag === "None" || leader.value.status.members.some((member) => member.id === id)) return
  if (!(yield* hasParticipated(cluster, id, leader.value.status.members.map((member) => member.id)))) return
  const found = yield* Effect.result(Connect.statusAt(cluster, id, address))
  if (Result.isSuccess(found) && found.success.last > 0) return
  const reason = Result.isSuccess(found)
    ? `${id} is a former member, and the node at ${address} has a new, empty disk`
    : `${id} is a former member and can be re-added only while it is running with its original disk. ${
      explain(found.failure)
    }`
  return yield* nothingChanged(`${reason}. A node with a new disk needs an ID that has never been used`)
})
