/**
 * A node whose in-process clients write in bursts. It signals readiness once it is the leader.
 *
 *     node durable.ts <id> <directory> <port,port,port> <command bytes>
 */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Effect } from "effect"
import * as BurstRunner from "./BurstRunner.ts"
import { commandOf, Counter } from "./Counter.ts"
import * as Member from "./member.ts"

const [nodeArgs, [bytes = ""]] = Member.parseArguments()

const program = Effect.gen(function*() {
  yield* Effect.forkChild(Effect.andThen(Member.untilLeader, BurstRunner.signalReady))
  yield* BurstRunner.serve({ write: commandOf(yield* Counter, Number(bytes)) })
})

NodeRuntime.runMain(Effect.provide(program, Member.layer(nodeArgs, [Counter.layer])))
