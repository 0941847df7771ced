/** Runs the agent `AGENT`, which must be a name in its certificate. Each task only prints its work and sleeps. */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Config, Console, Effect } from "effect"
import { Logging, Raft } from "effect-raft"
import * as AgentLoop from "./AgentLoop.ts"
import * as Client from "./Client.ts"

Effect.gen(function*() {
  const agent = yield* Config.String("AGENT")
  const seconds = yield* Config.withDefault(Config.Finite("TASK_SECONDS"), 5)
  yield* AgentLoop.run(
    agent,
    ({ id, work }) => Effect.andThen(Console.log(`${agent} runs task ${id}: ${work}`), Effect.sleep(seconds * 1000))
  )
}).pipe(Effect.provide(Client.layer), Logging.provide(), NodeRuntime.runMain({ teardown: Raft.teardown }))
