/** Engines with one injected bug each in the rules for witnesses and commit notices. See `BrokenEngines.ts`. */
import type { Reduce } from "@effect-raft/testing/EngineCluster"
import { Engine, State } from "effect-raft/engine"
import * as Notices from "../../../../test/model/configurations/notices.ts"
import * as Survivors from "../../../../test/model/configurations/survivors.ts"
import type { Broken } from "./BrokenEngines.ts"

/** An engine whose leader loses a part of its role before each step. */
const forgetting = (change: (role: State.Leader) => Partial<State.Leader>): Reduce => (state, inputs) =>
  Engine.stepAll(State.isLeader(state) ? { ...state, role: { ...state.role, ...change(state.role) } } : state, inputs)

const commitsBeforeItsWrite: Reduce = (state, inputs) => {
  const [after, outputs] = Engine.stepAll(state, inputs)
  const commit = Math.min(after.noticed?.index ?? 0, after.log.last)
  return [commit > after.commit ? { ...after, commit } : after, outputs]
}

export const engines: ReadonlyArray<Broken> = [
  {
    bug: "sends a witness entries ahead of the follower",
    reduce: forgetting(({ progress }) => ({ progress: progress.map((each) => ({ ...each, pace: undefined })) })),
    where: Survivors.besideWitness,
    violation: /there is exactly one leader \(found 0\)/
  },
  {
    bug: "reads below an entry for which it has vouched",
    reduce: forgetting(() => ({ vouched: undefined })),
    where: Notices.reads,
    violation: /a read includes all entries committed before it started/
  },
  {
    bug: "commits on a notice before its own write ends",
    reduce: commitsBeforeItsWrite,
    where: Notices.slow,
    violation: /committed entries are on the disks of a quorum/
  }
]
