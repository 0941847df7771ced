/**
 * A node that measures its write throughput as the log grows.
 *
 *     node growth.ts <id> <directory> <port,port,port> <milliseconds> <writes,writes,...>
 *
 * It prints one JSON line after each given number of writes.
 */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Console, Effect } from "effect"
import { Raft } from "effect-raft"
import { commandOf, Counter } from "./Counter.ts"
import * as Load from "./Load.ts"
import * as Member from "./member.ts"

const [nodeArgs, [milliseconds = "", writes = ""]] = Member.parseArguments()
const clients = 256

const program = Effect.gen(function*() {
  yield* Member.untilLeader
  const raft = yield* Raft.Raft
  const command = commandOf(yield* Counter, 16)
  for (const count of writes.split(",")) {
    const { last } = yield* raft.status
    yield* Load.times(Number(count) - last, clients, command)
    yield* Console.log(JSON.stringify({ ...(yield* Load.run(clients, Number(milliseconds), command)), writes: count }))
  }
  return yield* Effect.never
})

NodeRuntime.runMain(Effect.provide(program, Member.layer(nodeArgs, [Counter.layer])))
