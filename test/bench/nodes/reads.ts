/**
 * A node whose clients read at each consistency level.
 *
 *     node reads.ts <id> <directory> <port,port,port> <milliseconds> <clients>
 *
 * The leader prints one JSON line per workload, after three warm-up passes for the JIT compiler.
 */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Console, Effect } from "effect"
import { Counter } from "./Counter.ts"
import * as Load from "./Load.ts"
import * as Member from "./member.ts"

const [nodeArgs, [milliseconds = "", clients = ""]] = Member.parseArguments()

const warmUps = 3

const program = Effect.gen(function*() {
  yield* Member.untilLeader
  const service = yield* Counter
  const workloads = {
    ReadIndex: service.Total(),
    lease: service.Total({}, { consistency: "lease" }),
    stale: service.Total({}, { consistency: "stale" })
  }
  for (let round = 0; round <= warmUps; round++) {
    for (const [way, call] of Object.entries(workloads)) {
      const load = yield* Load.run(Number(clients), Number(milliseconds), call)
      if (round === warmUps) yield* Console.log(JSON.stringify({ ...load, way }))
    }
  }
  return yield* Effect.never
})

NodeRuntime.runMain(Effect.provide(program, Member.layer(nodeArgs, [Counter.layer])))
