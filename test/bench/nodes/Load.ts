/** Load generators in the node's process. A client is a fiber that makes one call at a time. */
import { Duration, Effect } from "effect"

/** The result of one load run. Latencies are in microseconds. */
export interface Load {
  readonly clients: number
  readonly operations: number
  /** The number of operations, including the warm-up. */
  readonly all: number
  readonly seconds: number
  readonly p50: number
  readonly p99: number
  readonly worst: number
}

/** The latency histogram has one bin per microsecond, up to one second. */
const bins = 1_000_000

const quantile = (counts: Uint32Array, operations: number, fraction: number): number => {
  let seen = 0
  return counts.findIndex((count) => {
    seen += count
    return seen >= operations * fraction
  })
}

/** Runs `clients` clients for `milliseconds`, after a warm-up of a quarter of that. */
export const run = Effect.fnUntraced(function*<E, R>(
  clients: number,
  milliseconds: number,
  call: Effect.Effect<unknown, E, R>
) {
  const counts = new Uint32Array(bins)
  let [all, operations, worst] = [0, 0, 0]
  const start = performance.now() + milliseconds / 4
  const end = start + milliseconds
  const client = Effect.gen(function*() {
    let now = performance.now()
    while (now < end) {
      const sent = now
      yield* call
      all++
      now = performance.now()
      if (now < start || now >= end) continue
      const latency = Math.min(bins - 1, Math.floor((now - sent) * 1000))
      counts[latency] = (counts[latency] ?? 0) + 1
      worst = Math.max(worst, latency)
      operations++
    }
  })
  yield* Effect.all(Array.from({ length: clients }, () => client), { concurrency: "unbounded", discard: true })
  const load: Load = {
    clients,
    operations,
    all,
    seconds: milliseconds / 1000,
    p50: quantile(counts, operations, 0.5),
    p99: quantile(counts, operations, 0.99),
    worst
  }
  return load
})

/** Starts `rate` calls per second for `milliseconds`, each as a client of its own. */
export const atRate = Effect.fnUntraced(function*<E, R>(
  rate: number,
  milliseconds: number,
  call: Effect.Effect<unknown, E, R>
) {
  const seconds = milliseconds / 1000
  const all = Math.round(rate * seconds)
  const timed = Effect.map(Effect.timed(call), ([time]) => 1000 * Duration.toMillis(time))
  const clients = Array.from({ length: all }, (_, turn) => Effect.delay(timed, 1000 * turn / rate))
  const latencies = (yield* Effect.all(clients, { concurrency: "unbounded" })).toSorted((left, right) => left - right)
  const at = (fraction: number) => latencies[Math.ceil(all * fraction) - 1] ?? Number.NaN
  const load: Load = { clients: all, operations: all, all, seconds, p50: at(0.5), p99: at(0.99), worst: at(1) }
  return load
})

/** Makes `count` calls with `clients` concurrent clients. */
export const times = <E, R>(count: number, clients: number, call: Effect.Effect<unknown, E, R>) => {
  let left = count
  const client = Effect.whileLoop({
    while: () => left-- > 0,
    body: () => call,
    step: () => {}
  })
  return Effect.all(Array.from({ length: clients }, () => client), { concurrency: "unbounded", discard: true })
}
