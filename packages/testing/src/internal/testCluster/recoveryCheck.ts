/** What a cluster must do once the faults are over. */
import * as Effect from "effect/Effect"
import type { SimulatedCluster } from "./simulatedCluster.ts"

/** How long a healed cluster may take to recover, in milliseconds: at least ten election timeouts. */
const patience = 10_000

/**
 * Waits until every node has applied what is committed, and a request was answered. Returns what failed, if anything.
 */
export const recover = Effect.fnUntraced(function*<Self>(
  arena: SimulatedCluster<Self>,
  answers: Effect.Effect<boolean>
) {
  let isAnswered = false
  for (let waited = 0; waited < patience; waited += 50) {
    isAnswered ||= yield* answers
    const isRepaired = yield* arena.disks?.repair ?? Effect.succeed(true)
    const statuses = yield* Effect.forEach([...arena.nodes.values()], ({ raft }) => raft.status)
    const commit = statuses.reduce((most, status) => Math.max(most, status.commit), 0)
    const isWhole = statuses.length === arena.ids.length
      && statuses.every((status) => status.applied >= commit && status.leader !== undefined)
    if (isAnswered && isRepaired && isWhole) return undefined
    yield* Effect.sleep(50)
  }
  const statuses = yield* Effect.forEach([...arena.nodes.values()], ({ raft }) => raft.explain())
  const lines = statuses.flatMap(({ reasons, state }) => [state, ...reasons.map((reason) => `  ${reason}`)])
  return [isAnswered ? "a node did not catch up" : "nobody was answered", ...lines].join("\n")
})

/** Gives each node the newest release, one after the other. Returns what failed, if anything. */
export const upgrade = Effect.fnUntraced(
  function*<Self>(arena: SimulatedCluster<Self>, answers: Effect.Effect<boolean>) {
    for (const id of arena.ids) {
      if (!arena.releases.finish(id)) continue
      yield* arena.stop(id)
      yield* arena.start(id)
      const stuck = yield* recover(arena, answers)
      if (stuck !== undefined) return `after the upgrade of ${id}: ${stuck}`
    }
    return undefined
  }
)
