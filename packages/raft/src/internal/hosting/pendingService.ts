/** The error for a command that timed out while it waited for all members to run its service. */
import * as Effect from "effect/Effect"
import type { Raft } from "../../Raft.ts"
import { Busy } from "../../RaftError.ts"
import type { OtherMember } from "../../StateMachine.ts"

/** The retry delay suggested to callers, in milliseconds. */
const retryAfter = 1000

/** Returns why the service must wait for this member; undefined if its peer metadata shows no cause. */
type Diagnose = (member: OtherMember) => string | undefined

/** Fails with `Busy`. The reason is `summary`, followed by the members that cause the delay. */
export const fail = Effect.fnUntraced(function*(raft: Raft["Service"], summary: string, diagnose?: Diagnose) {
  const { id, members } = yield* raft.status
  const peers = yield* raft.peers
  const causes = members.filter((member) => member.id !== id && member.isWitness !== true).flatMap((member) => {
    const peer = peers.find((each) => each.id === member.id)
    return peer === undefined ? `${member.id} is not connected` : diagnose?.(peer) ?? []
  })
  // If this node is blocked, report that cause instead. A blocked node never applies the entry that enables the
  // service.
  const { blocked } = yield* raft.explain()
  const reason = blocked ?? (causes.length === 0 ? summary : `${summary}: ${causes.join("; ")}`)
  return yield* Effect.fail(
    new Busy({ kind: typeof blocked === "string" ? "Blocked" : "ServicePending", retryAfter, reason })
  )
})
