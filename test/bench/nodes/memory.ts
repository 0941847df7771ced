/**
 * A node that reports its memory use before and after a number of writes.
 *
 *     node --expose-gc memory.ts <id> <directory> <port,port,port> <command bytes> <writes>
 *
 * The leader identifies itself, waits for the runner to kill a follower, and then reports.
 */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Console, Effect } from "effect"
import { commandOf, Counter } from "./Counter.ts"
import * as Load from "./Load.ts"
import * as Member from "./member.ts"

const [nodeArgs, [bytes = "", writes = ""]] = Member.parseArguments()
const clients = 256

/** The live memory after a garbage collection, and the resident set size, in bytes. */
const used = Effect.promise(async () => {
  if (globalThis.gc === undefined) throw new Error("this needs --expose-gc")
  await globalThis.gc({ execution: "async", type: "major" })
  const { external, heapUsed, rss } = process.memoryUsage()
  return { used: heapUsed + external, resident: rss }
})

const program = Effect.gen(function*() {
  yield* Member.untilLeader
  const command = commandOf(yield* Counter, Number(bytes))
  yield* Console.log(JSON.stringify({ leads: true }))
  yield* Effect.sleep("2 seconds")
  // Warms up first, so that any later increase is real growth.
  yield* Load.times(10_000, clients, command)
  yield* Console.log(JSON.stringify(yield* used))
  yield* Load.times(Number(writes), clients, command)
  yield* Console.log(JSON.stringify(yield* used))
  return yield* Effect.never
})

NodeRuntime.runMain(Effect.provide(program, Member.layer(nodeArgs, [Counter.layer])))
