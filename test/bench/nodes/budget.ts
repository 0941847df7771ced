/**
 * Measures the CPU cost of a command on in-memory nodes, and prints one JSON line per node and number of callers.
 *
 * The cost on a service's own layer (`single`) is a multiple of the cost of suspending and resuming a fiber, the
 * minimum for any asynchronous effect. The cost on `RaftNode` is a multiple of that on `single`: `typed` lists only the
 * service, and `mixed` also SQL and the stores.
 *
 * Wall time is unreliable on a shared machine. The CPU time ratio of two interleaved loads varies much less.
 */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as Stores from "@effect-raft/stores"
import { Context, Effect, Exit, Layer } from "effect"
import { MemoryNetwork, MemoryStorage, Raft } from "effect-raft"
import { spread } from "../Statistics.ts"
import { commandOf, Counter } from "./Counter.ts"
import * as Load from "./Load.ts"

/** The number of calls per measurement, by number of callers. */
const loads = [[256, 15_000], [1, 2000]] as const

/** V8 optimizes in background threads. On a busy machine, the cost keeps falling for about this many rounds. */
const warmUp = 75
const rounds = 25

const single = Counter.layer({ id: "n1", bootstrap: { members: [{ id: "n1", address: "" }] } }).pipe(
  Layer.provide([MemoryStorage.layer, MemoryNetwork.layerTransport]),
  Layer.provide(MemoryNetwork.layer())
)

const start = <E>(node: Layer.Layer<Counter | Raft.Raft, E>) =>
  Effect.flatMap(
    Layer.build(node),
    (context) => Effect.as(Effect.provide(Raft.ready, context), commandOf(Context.get(context, Counter), 16))
  )

let waiting: Array<(exit: Exit.Exit<void>) => void> = []

const resumeAll = () => {
  const all = waiting
  waiting = []
  for (const resume of all) resume(Exit.void)
}

const wait = Effect.callback<void>((resume) => {
  if (waiting.push(resume) === 1) setImmediate(resumeAll)
})

/** The main thread's CPU time so far, in microseconds. */
const threadTime = (): number => {
  // Linux updates a thread's time only once per tick, which is as long as a measurement. This call forces an update.
  process.cpuUsage()
  const { system, user } = process.threadCpuUsage()
  return system + user
}

/** The main thread's CPU time for `count` calls, in microseconds. */
const costOf = <E>(count: number, callers: number, call: Effect.Effect<unknown, E>) =>
  Effect.suspend(() => {
    const before = threadTime()
    return Effect.map(Load.times(count, callers, call), () => threadTime() - before)
  })

const compare = Effect.fnUntraced(function*<E>(
  node: string,
  command: Effect.Effect<unknown, E>,
  baseline: Effect.Effect<unknown, E>,
  unmeasured: number
) {
  for (const [callers, count] of loads) {
    const samples: Array<{ readonly ratio: number; readonly micros: number }> = []
    for (let round = 0; round < unmeasured + rounds; round++) {
      const [base, cost] = [yield* costOf(count, callers, baseline), yield* costOf(count, callers, command)]
      if (round >= unmeasured) samples.push({ ratio: cost / base, micros: cost / count })
    }
    const median = (name: "ratio" | "micros") => spread(samples.map((sample) => sample[name])).median
    console.log(JSON.stringify({ node, callers, ratio: median("ratio"), micros: median("micros") }))
  }
})

const program = Effect.gen(function*() {
  const alone = yield* start(single)
  yield* compare("single", alone, wait, warmUp)
  // Most of the code is optimized by now.
  const typed = yield* start(RaftNode.layerMemory([Counter.layer]))
  yield* compare("typed", typed, alone, rounds)
  const mixed = yield* start(RaftNode.layerMemory([Counter.layer, Sql.service(), ...Stores.services]))
  yield* compare("mixed", mixed, alone, rounds)
})

await Effect.runPromise(Effect.scoped(program))
process.exit(0)
