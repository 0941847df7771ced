/** Liveness checks that run after the last fault. */
import * as Effect from "effect/Effect"
import type { SimulatedCluster } from "./simulatedCluster.ts"

/** The time limit for a healed cluster's recovery, in milliseconds: at least ten election timeouts. */
const recoveryTimeout = 10_000

/**
 * Waits until every node and part has applied all committed entries and a request has succeeded. Returns the failure,
 * if any.
 */
export const recover = Effect.fnUntraced(function*<Self>(
  cluster: SimulatedCluster<Self>,
  probe: Effect.Effect<boolean>
) {
  let hasSucceeded = false
  /** The index that parts must reach. It is fixed, because a busy part never reaches the latest commit index. */
  let target: number | undefined
  for (let waited = 0; waited < recoveryTimeout; waited += 50) {
    hasSucceeded ||= yield* probe
    const isRepaired = yield* cluster.disks?.repair ?? Effect.succeed(true)
    const statuses = yield* Effect.forEach([...cluster.nodes.values()], ({ raft }) => raft.status)
    const commit = statuses.reduce((max, status) => Math.max(max, status.commit), 0)
    const isCaughtUp = statuses.length === cluster.ids.length
      && statuses.every((status) => status.applied >= commit && status.leader !== undefined)
    if (hasSucceeded && isRepaired && isCaughtUp) {
      const index = target ??= commit
      if (statuses.every(({ parts = [] }) => parts.every(({ applied }) => applied >= index))) return undefined
    }
    yield* Effect.sleep(50)
  }
  const statuses = yield* Effect.forEach([...cluster.nodes.values()], ({ raft }) => raft.explain())
  const lines = statuses.flatMap(({ reasons, state }) => [state, ...reasons.map((reason) => `  ${reason}`)])
  return [hasSucceeded ? "a node did not catch up" : "no request succeeded", ...lines].join("\n")
})

/** Upgrades the nodes to the newest version, one at a time. Returns the failure, if any. */
export const upgrade = Effect.fnUntraced(
  function*<Self>(cluster: SimulatedCluster<Self>, probe: Effect.Effect<boolean>) {
    for (const id of cluster.ids) {
      if (!cluster.releases.finish(id)) continue
      yield* cluster.stop(id)
      yield* cluster.start(id)
      const stuck = yield* recover(cluster, probe)
      if (stuck !== undefined) return `after the upgrade of ${id}: ${stuck}`
    }
    return undefined
  }
)
