/**
 * Measures the CPU cost of a command on an in-memory node, as a multiple of the cost of suspending and resuming a
 * fiber, the minimum for any asynchronous effect.
 *
 * Wall time is unreliable on a shared machine. The CPU time ratio of two interleaved loads varies by only about
 * 10%. Prints one JSON line per number of callers.
 */
import { Effect, Exit, Layer, Schedule } from "effect"
import { MemoryNetwork, MemoryStorage } from "effect-raft"
import { commandOf, Counter } from "./Counter.ts"
import * as Load from "./Load.ts"

/** The number of calls per measurement, by number of callers. */
const loads = [[256, 15_000], [1, 2000]] as const

/** V8 optimizes in background threads. On a busy machine, the cost keeps falling for about this many rounds. */
const warmUp = 75
const rounds = 25

const node = Counter.layer({ id: "n1", bootstrap: { members: [{ id: "n1", address: "" }] } }).pipe(
  Layer.provide([MemoryStorage.layer, MemoryNetwork.layerTransport]),
  Layer.provide(MemoryNetwork.layer())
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

const program = Effect.gen(function*() {
  const command = commandOf(yield* Counter, 16)
  yield* Effect.retry(command, { times: 100, schedule: Schedule.spaced("50 millis") })
  for (const [callers, count] of loads) {
    const ratios: Array<number> = []
    for (let round = 0; round < warmUp + rounds; round++) {
      const baseline = yield* costOf(count, callers, wait)
      ratios.push((yield* costOf(count, callers, command)) / baseline)
    }
    const ratio = ratios.slice(warmUp).toSorted((left, right) => left - right)[rounds >> 1]
    console.log(JSON.stringify({ callers, ratio }))
  }
})

await Effect.runPromise(Effect.provide(program, node))
process.exit(0)
