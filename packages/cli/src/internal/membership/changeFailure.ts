/** Explains a failed membership change. If the cluster cannot commit, the node's error shows only a symptom. */
import * as Effect from "effect/Effect"
import type { Cluster } from "../connection/connect.ts"
import * as NodeError from "../connection/nodeError.ts"
import * as PollNodes from "../connection/pollNodes.ts"
import * as BlockedMembers from "../diagnostics/blockedMembers.ts"
import { Failure, nothingChanged } from "../terminal/failure.ts"

/** Names the missing voters, unless a majority responded. */
const quorumLossOf = (poll: PollNodes.PollNodes): string | undefined => {
  const voters = PollNodes.sourceOf(poll)?.members.filter(({ role }) => role === "voter") ?? []
  const missing = voters.map(({ id }) => id).filter((id) => !poll.responses.has(id))
  const present = voters.length - missing.length
  if (missing.length === 0 || present > voters.length / 2) return undefined
  return `Only ${present} of ${voters.length} voters responded, and a membership change needs a quorum. `
    + `Start ${missing.join(", ")}. After permanent quorum loss, run \`effect-raft recover\`.`
}

/** Like `NodeError.toFailure`, but reports why the cluster cannot commit. */
export const of = Effect.fnUntraced(function*(cluster: Cluster, error: NodeError.Any, isPending: boolean) {
  const failure = NodeError.toFailure(error, isPending)
  const withCause = (cause: string | undefined) =>
    cause === undefined ? failure : new Failure({ code: failure.code, sentence: `${failure.sentence}.\n${cause}` })
  // If a node names a leader, do not report quorum loss: the voters may be unreachable only from this machine.
  if (error._tag === "NoLeader" && error.leader === undefined) {
    return withCause(quorumLossOf(yield* PollNodes.make(cluster, error)))
  }
  if (error._tag !== "MembershipError" || error.reason !== "Pending") return failure
  const outage = BlockedMembers.snapshotOutageOf(yield* PollNodes.make(cluster))
  return outage === undefined || isPending ? withCause(outage) : nothingChanged(`the leader has no quorum. ${outage}`)
})
