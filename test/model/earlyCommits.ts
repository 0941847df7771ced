/** Detects the effect of a commit notice, so that a search can show that it has covered notices. */
import type * as EngineCluster from "@effect-raft/testing/EngineCluster"

/** Whether a node has committed an entry that the leader of its term has not committed yet. */
export const hasEarlyCommit = ({ nodes }: EngineCluster.Cluster): boolean =>
  nodes.values().some(({ isUp, state: { commit, leader = "", noticed, term } }) => {
    const leading = nodes.get(leader)?.state
    return isUp && noticed?.term === term && leading?.term === term && leading.role._tag === "Leader"
      && commit > leading.commit
  })
