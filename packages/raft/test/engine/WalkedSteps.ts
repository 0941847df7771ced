/** Collects engine steps from random walks with dead members, slow disks and snapshots. */
import type * as EngineCluster from "@effect-raft/testing/EngineCluster"
import { Engine, type Invariants } from "effect-raft/engine"
import * as Walk from "../../../../test/model/Walk.ts"

export const walked = (walks: number): ReadonlyArray<Invariants.Step> => {
  const steps: Array<Invariants.Step> = []
  const observe = (event: EngineCluster.Event): void => {
    if (event._tag !== "Moved" || !event.node.isUp) return
    // An event may contain several steps. Use the first.
    const { before, inputs } = event
    const [after, outputs] = Engine.stepAll(before, inputs)
    steps.push({ before, inputs, after, outputs })
  }
  for (let seed = 0; seed < walks; seed++) Walk.run({ seed, nodes: 3, joiners: 2, steps: 200, observe })
  return steps
}
