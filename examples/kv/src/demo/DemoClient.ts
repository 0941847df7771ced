/**
 * A client that writes all the time, and notes how long it waits for each answer. It repeats a write until somebody
 * answers, as every client should whose writes can be repeated.
 */
import { Clock, Effect, Schedule } from "effect"
import * as Monotonic from "effect-raft/shared/Monotonic"
import * as Figures from "../page/Figures.ts"
import { windowMillis } from "../page/Sample.ts"
import type { ClientSecond, Pace } from "../page/Told.ts"
import { Recent } from "../Recent.ts"
import type { Door } from "./Door.ts"

/** How many clients write. Each waits for its answer, and then for the next tenth of a second. */
const clients: Readonly<Record<Pace, number>> = { none: 0, slow: 1, fast: 10 }

const most = Math.max(...Object.values(clients))

const interval = "100 millis"

/** A wait that people notice, in milliseconds. */
const noticeable = 500

export class DemoClient {
  readonly seconds = new Recent<ClientSecond>()
  pace: Pace = "slow"
  readonly #door: Door
  readonly #isWatched: () => boolean
  readonly #tell: (text: string) => Effect.Effect<void>
  /** When each client has begun to wait for its answer. */
  readonly #waiting = new Map<number, number>()
  #answered = 0
  #slowest = 0

  /** It writes only while somebody watches. */
  constructor(door: Door, isWatched: () => boolean, tell: (text: string) => Effect.Effect<void>) {
    this.#door = door
    this.#isWatched = isWatched
    this.#tell = tell
  }

  readonly run: Effect.Effect<void> = Effect.suspend(() => {
    const all = Array.from(
      { length: most },
      (_, number) => Effect.repeat(this.#write(number), Schedule.spaced(interval))
    )
    const seconds = Effect.repeat(this.#note, Schedule.spaced("1 second"))
    return Effect.all([seconds, ...all], { concurrency: "unbounded", discard: true })
  })

  #write(number: number): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      if (number >= clients[this.pace] || !this.#isWatched()) return
      const begun = yield* Monotonic.now
      this.#waiting.set(number, begun)
      const body = new Date(yield* Clock.currentTimeMillis).toISOString()
      const request = { method: "PUT", path: `/kv/demo%2Fclient-${number + 1}`, headers: {}, body }
      const ask = Effect.map(this.#door.repeat(request), (reply) => reply?.status === 200)
      yield* Effect.repeat(ask, { until: (isDone) => isDone })
      this.#waiting.delete(number)
      this.#answered++
      this.#slowest = Math.max(this.#slowest, (yield* Monotonic.now) - begun)
    })
  }

  /** Notes what the last second was like. */
  readonly #note: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const at = yield* Clock.currentTimeMillis
    const now = yield* Monotonic.now
    const [answered, longest] = [this.#answered, this.#slowest]
    const slowest = Math.max(longest, ...[...this.#waiting.values()].map((begun) => now - begun))
    this.#answered = this.#slowest = 0
    if (answered === 0 && this.#waiting.size === 0) return
    this.seconds.add({ at, answered, slowest })
    this.seconds.forget((second) => second.at < at - windowMillis)
    if (longest >= noticeable) {
      yield* this.#tell(`Clients have waited up to ${Figures.duration(longest)} for an answer.`)
    }
  })
}
