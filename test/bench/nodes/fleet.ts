/**
 * A node that serves a fleet of agents. It signals readiness once it has started.
 *
 *     node fleet.ts <id> <directory> <port,port,port>
 *
 * Its only workload waits, so that a burst can profile the agents' load. `count` is 1 on the leader, and otherwise 0.
 */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { ConfigProvider, Effect, Layer } from "effect"
import { Raft } from "effect-raft"
import { Agents, clientSecret } from "./Agents.ts"
import * as BurstRunner from "./BurstRunner.ts"
import * as Member from "./member.ts"

const [nodeArgs] = Member.parseArguments()

const secrets = { RAFT_TCP_SECRET: "the secret of the benchmark's members", RAFT_TCP_CLIENT_SECRET: clientSecret }
const settings = ConfigProvider.layerAdd(ConfigProvider.fromEnv({ env: secrets }), { asPrimary: true })

const program = Effect.gen(function*() {
  const raft = yield* Raft.Raft
  yield* BurstRunner.signalReady
  const leaders = Effect.map(raft.status, ({ role }) => role === "leader" ? 1 : 0)
  yield* BurstRunner.serve({ wait: Effect.sleep(100) }, () => leaders)
})

NodeRuntime.runMain(Effect.provide(program, Layer.provide(Member.layer(nodeArgs, [Agents.layer]), settings)))
