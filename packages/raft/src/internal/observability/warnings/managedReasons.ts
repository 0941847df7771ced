/** Adapts the engine's explanation to a node whose membership is automatic. */
import type { State } from "../../../engine/data/State.ts"
import type { Explanation } from "../../../engine/Explain.ts"
import type { MembershipManager } from "../../../shared/MembershipManager.ts"

export const managedReasons = (
  { id, leader, log, role }: State,
  { catchUp, reasons }: Explanation,
  manager: MembershipManager | undefined
): ReadonlyArray<string> => {
  if (manager === undefined) return reasons
  const isCampaigning = role._tag === "PreCandidate" || role._tag === "Candidate"
  const advised = isCampaigning && log.last > 0 ? reasons.concat(manager.quorumAdvice() ?? []) : reasons
  const why = manager.whyNotJoined()
  if (why === undefined) return advised
  // A candidate is a voter already.
  if (isCampaigning) return [`${id} is not ready: ${why}`, ...advised]
  // The engine would ask an operator to add this node.
  const isUncontacted = log.last === 0 && leader === undefined && role._tag === "Follower" && catchUp === undefined
  return [`${id} is waiting to join: ${why}`, ...isUncontacted ? [] : advised]
}
