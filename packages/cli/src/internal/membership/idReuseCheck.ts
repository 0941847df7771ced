/**
 * Refuses the name of a former member for an empty disk.
 *
 * A member that was away may not know yet that the former one has left, nor on which disk it was. It would count the
 * vote of the new node as that of the former one, which had promised more. Together the two could lead without what was
 * acknowledged since. So the name belongs to the disk, also after the removal.
 *
 * The members' histories tell whether a node of this name has taken part. They are limited, so this is a help, and no
 * proof.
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

/** What only a node can tell that has heard a leader. One that never ran can have been `lost`. */
const lives: ReadonlyArray<string> = ["started", "stopped", "failed", "crashed", "returned"]

/** How long a member may take to tell its history, in milliseconds. */
const patience = 2000

const hasTakenPart = (cluster: Connect.Cluster, id: LogPosition.NodeId, members: ReadonlyArray<LogPosition.NodeId>) =>
  Effect.forEach(
    members,
    (member) =>
      (cluster.operator.node(member).history ?? Effect.succeed([])).pipe(
        Effect.timeout(patience),
        Effect.orElseSucceed(() => [])
      ),
    { concurrency: "unbounded" }
  ).pipe(Effect.map((histories) => histories.flat().some(({ kind, node }) => node === id && lives.includes(kind))))

const explain = (error: Unreachable | TransportError): string =>
  error._tag === "Unreachable" ? UnreachableHints.atAddress(error) : error.message

/** Fails if a node with this name has left the cluster, and the one at the address does not have its disk. */
export const refuse = Effect.fnUntraced(function*(cluster: Connect.Cluster, id: LogPosition.NodeId, address: string) {
  const leader = yield* Effect.option(FindLeader.find(cluster))
  // Without a leader the change is refused anyway, and a member is what it is.
  if (leader._tag === "None" || leader.value.status.members.some((member) => member.id === id)) return
  if (!(yield* hasTakenPart(cluster, id, leader.value.status.members.map((member) => member.id)))) return
  const found = yield* Effect.result(Connect.askAt(cluster, id, address))
  if (Result.isSuccess(found) && found.success.last > 0) return
  const reason = Result.isSuccess(found)
    ? `${id} was a member with another disk, and the one at ${address} is empty`
    : `${id} was a member, and can only be added again while it runs with its disk. ${explain(found.failure)}`
  return yield* nothingChanged(`${reason}. Give a node with a new disk a name that no member ever had`)
})
