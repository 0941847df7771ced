/** Measures the count and the request-to-response latency of the writes that this node acknowledges. */
import { Effect } from "effect"
import * as Latency from "./page/Latency.ts"
import type { Writes } from "./page/Sample.ts"
import type { Reply } from "./Reply.ts"

export class WriteLatency {
  #counts = new Map<number, number>()
  #slowest = 0

  /** Measures a write. Only successful writes are recorded. */
  measure<E>(write: Effect.Effect<Reply, E>): Effect.Effect<Reply, E> {
    return Effect.clockWith((clock) => {
      const startedAt = clock.monotonicTimeNanosUnsafe()
      return Effect.tap(write, ({ status }) =>
        Effect.sync(() => {
          if (status === 200) this.#add(Number(clock.monotonicTimeNanosUnsafe() - startedAt) / 1e6)
        }))
    })
  }

  /** Returns the measurements since the last call, and resets them. */
  take(since: number): Writes {
    const writes = { since, counts: [...this.#counts], slowest: this.#slowest }
    this.#counts = new Map()
    this.#slowest = 0
    return writes
  }

  #add(millis: number): void {
    const bucket = Latency.bucketOf(millis)
    this.#counts.set(bucket, (this.#counts.get(bucket) ?? 0) + 1)
    this.#slowest = Math.max(this.#slowest, millis)
  }
}
