/** Serializes a node's status as JSON, and responds to health checks. */
import type * as Raft from "effect-raft/Raft"
import * as Reply from "./Reply.ts"

export const print = (status: Raft.RaftStatus): string =>
  JSON.stringify({
    id: status.id,
    role: status.role,
    term: status.term,
    leader: status.leader ?? null,
    commit: status.commit,
    applied: status.applied,
    last: status.last,
    members: status.members.map(({ address, id, role }) => ({ id, address, role })),
    membershipIndex: status.membershipIndex
  })

export const health = ({ leader, stopped }: Raft.RaftStatus): Reply.Reply => {
  if (stopped !== undefined) return Reply.unhealthy("this node has stopped after a fatal error")
  return leader === undefined ? Reply.unhealthy("no leader is known") : Reply.json({ leader })
}
