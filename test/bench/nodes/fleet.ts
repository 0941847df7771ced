/**
 * A node that serves a fleet of agents. It signals readiness once it has started.
 *
 *     node fleet.ts <id> <directory> <port,port,port>
 *
 * Its only workload waits, so that a burst can profile the agents' load. `count` is 1 on the leader, and otherwise 0.
 */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Effect } from "effect"
import { Raft } from "effect-raft"
import { Agents } from "./Agents.ts"
import * as BurstRunner from "./BurstRunner.ts"
import * as Member from "./member.ts"

const [nodeArgs] = Member.parseArguments()

const program = Effect.gen(function*() {
  const raft = yield* Raft.Raft
  yield* BurstRunner.signalReady
  const leaders = Effect.map(raft.status, ({ role }) => role === "leader" ? 1 : 0)
  yield* BurstRunner.serve({ wait: Effect.sleep(100) }, () => leaders)
})

NodeRuntime.runMain(Effect.provide(program, Member.layer(nodeArgs, [Agents.layer])))
