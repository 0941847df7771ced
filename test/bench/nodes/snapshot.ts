/**
 * A node with a large state that keeps writing while it takes a snapshot.
 *
 *     node snapshot.ts <id> <directory> <port,port,port> <strings> <milliseconds>
 *
 * The leader prints one JSON line for its writes without a snapshot, and one for those during it. The other nodes
 * report when they have restored a snapshot from the leader.
 */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Clock, Console, Effect, Fiber, Layer, Schedule } from "effect"
import { Raft, RaftConfig } from "effect-raft"
import { Archive } from "./Archive.ts"
import { watch } from "./EventLoopStalls.ts"
import * as Load from "./Load.ts"
import * as Member from "./member.ts"

const [nodeArgs, [strings = "", milliseconds = ""]] = Member.parseArguments()
const clients = 16
const perCommand = 1000
const stalls = watch()

/** Takes a snapshot, and returns its duration in milliseconds. */
const takeSnapshot = Effect.gen(function*() {
  const raft = yield* Raft.Raft
  const start = yield* Clock.currentTimeMillis
  yield* raft.snapshot
  return (yield* Clock.currentTimeMillis) - start
})

/** Prints diagnostics for a node that lost its leadership. */
const printDiagnostics = Effect.gen(function*() {
  const { reasons, state } = yield* (yield* Raft.Raft).explain()
  yield* Console.error([state, ...reasons].join("\n"))
})

const leading = Effect.gen(function*() {
  yield* Member.untilLeader
  const archive = yield* Archive
  yield* Console.log(JSON.stringify({ leads: true }))
  for (let from = 0; from < Number(strings); from += perCommand) {
    yield* Effect.tapError(archive.Fill({ from, count: perCommand }), () => printDiagnostics)
  }
  const load = Load.run(clients, Number(milliseconds), archive.Put({ key: 0, text: "y" }))
  // Warm-up for the JIT compiler.
  yield* load
  yield* stalls
  yield* Console.log(JSON.stringify({ way: "without a snapshot", ...(yield* load), ...(yield* stalls) }))
  const snapshot = yield* Effect.forkChild(Effect.delay(takeSnapshot, Number(milliseconds) / 4))
  const during = yield* load
  const taken = yield* Fiber.join(snapshot)
  yield* Console.log(JSON.stringify({ way: "during a snapshot", ...during, taken, ...(yield* stalls) }))
})

const following = Effect.gen(function*() {
  const raft = yield* Raft.Raft
  const { applied, role, snapshot } = yield* raft.status
  return yield* role === "follower" && snapshot > 0 && applied >= snapshot ? Effect.void : Effect.fail("not yet")
}).pipe(
  Effect.retry(Schedule.spaced("10 millis")),
  Effect.andThen(stalls),
  Effect.andThen((found) => Console.log(JSON.stringify({ restored: true, ...found })))
)

const program = Effect.andThen(Effect.all([leading, following], { concurrency: "unbounded" }), Effect.never)

/**
 * The log is fully compacted, so a lagging node needs the snapshot.
 *
 * Three nodes and their garbage collector threads share one machine, so a node with a large state can wait seconds for
 * a core. The long election timeout prevents elections then.
 */
const limits = RaftConfig.layer({
  entriesKept: 1,
  requestTimeout: 600_000,
  electionTimeout: Math.max(5000, Number(strings) / 200)
})

const node = Layer.provide(Member.layer(nodeArgs, [Archive.layer]), limits)

// Discard the stalls from loading the modules, but not those of the node's start, during which it restores a snapshot.
NodeRuntime.runMain(Effect.andThen(stalls, Effect.provide(program, node)))
