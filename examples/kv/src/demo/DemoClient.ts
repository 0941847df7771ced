/**
 * A load generator that writes continuously and records its latency. Its writes are idempotent, so it retries each
 * until it succeeds.
 */
import { Clock, Effect, Schedule } from "effect"
import * as Monotonic from "effect-raft/shared/Monotonic"
import { HistoryBuffer } from "../HistoryBuffer.ts"
import * as Format from "../page/Format.ts"
import { windowMillis } from "../page/Sample.ts"
import type { ClientSecond, Pace } from "../page/ServerEvents.ts"
import type { FailoverClient } from "./FailoverClient.ts"

/** The number of concurrent writers. Each waits 100 ms after a response before its next write. */
const clients: Readonly<Record<Pace, number>> = { none: 0, slow: 1, fast: 10 }

const maxClients = Math.max(...Object.values(clients))

const interval = "100 millis"

/** The latency above which an event is reported, in milliseconds. */
const slowThreshold = 500

export class DemoClient {
  readonly seconds = new HistoryBuffer<ClientSecond>()
  pace: Pace = "slow"
  readonly #store: FailoverClient
  readonly #isWatched: () => boolean
  readonly #report: (text: string) => Effect.Effect<void>
  /** The start time of each writer's in-flight request. */
  readonly #waiting = new Map<number, number>()
  #answered = 0
  #slowest = 0

  /** Writes only while a dashboard is open. */
  constructor(store: FailoverClient, isWatched: () => boolean, report: (text: string) => Effect.Effect<void>) {
    this.#store = store
    this.#isWatched = isWatched
    this.#report = report
  }

  readonly run: Effect.Effect<void> = Effect.suspend(() => {
    const all = Array.from(
      { length: maxClients },
      (_, number) => Effect.repeat(this.#write(number), Schedule.spaced(interval))
    )
    const seconds = Effect.repeat(this.#record, Schedule.spaced("1 second"))
    return Effect.all([seconds, ...all], { concurrency: "unbounded", discard: true })
  })

  #write(number: number): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      if (number >= clients[this.pace] || !this.#isWatched()) return
      const startedAt = yield* Monotonic.now
      this.#waiting.set(number, startedAt)
      const body = new Date(yield* Clock.currentTimeMillis).toISOString()
      const request = { method: "PUT", path: `/kv/demo%2Fclient-${number + 1}`, headers: {}, body }
      const attempt = Effect.map(this.#store.retry(request), (reply) => reply?.status === 200)
      yield* Effect.repeat(attempt, { until: (isDone) => isDone })
      this.#waiting.delete(number)
      this.#answered++
      this.#slowest = Math.max(this.#slowest, (yield* Monotonic.now) - startedAt)
    })
  }

  /** Records the statistics of the last second. */
  readonly #record: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const at = yield* Clock.currentTimeMillis
    const now = yield* Monotonic.now
    const answered = this.#answered
    const longest = this.#slowest
    const slowest = Math.max(longest, ...[...this.#waiting.values()].map((startedAt) => now - startedAt))
    this.#answered = this.#slowest = 0
    if (answered === 0 && this.#waiting.size === 0) return
    this.seconds.add({ at, answered, slowest })
    this.seconds.evict((second) => second.at < at - windowMillis)
    if (longest >= slowThreshold) {
      yield* this.#report(`Client write latency reached ${Format.duration(longest)}.`)
    }
  })
}
