/**
 * The write barrier: a transaction that cannot be retried waits for the writes that were in flight when it reserved.
 *
 * A member admits writes until it applies a reservation, so those writes can follow the reservation in the log. When
 * the reservation reaches the head of the queue, each member therefore finishes its earlier writes and logs a `drained`
 * report. A member's proposals are logged in order, so the report also follows any interrupted write. The transaction
 * continues once its own member has applied every report.
 *
 * A member that is down or does not forward commands sends no reports. After `maxSilence`,
 * transactions stop waiting for that member until it reports again.
 */
import * as Monotonic from "effect-raft/shared/Monotonic"
import type * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Option from "effect/Option"
import type { ControlFields } from "../../statements/protocol/statement.ts"
import { type Reservation, type ReservationQueue, Strength } from "./reservationQueue.ts"

type Command = ControlFields["reservation"]

/**
 * Transactions wait at most `maxSilence` for a member's next report. While a member finishes a slow write, it logs an
 * `alive` report every `aliveInterval`. Both values are in milliseconds.
 */
const maxSilence = 1000
const aliveInterval = 250

export const isReport = ({ action }: Command): boolean => action === "drained" || action === "alive"

const reportName = (member: string, reservation = ""): string => `${member}\n${reservation}`

export class WriteBarrier {
  readonly #clock: Clock.Clock
  readonly #queue: ReservationQueue
  /** The number of this member's unfinished writes, by their position in the queue. */
  readonly #writes = new Map<number, number>()
  readonly #writesFinished = Latch.makeUnsafe()
  /** How long transactions have waited for each member since its last report, in milliseconds. */
  readonly #silence = new Map<string, number>()

  constructor(clock: Clock.Clock, queue: ReservationQueue) {
    this.#clock = clock
    this.#queue = queue
  }

  /** Counts a write as in flight while its effect runs. `write` gets the write's position in the queue. */
  track<A, E>(own: string | undefined, write: (position: number) => Effect.Effect<A, E>): Effect.Effect<A, E> {
    let position: number | undefined
    const counted = Effect.suspend(() => {
      position = this.#queue.positionOf(own)
      this.#writes.set(position, (this.#writes.get(position) ?? 0) + 1)
      return write(position)
    })
    return Effect.onExitPrimitive(counted, () => position === undefined ? undefined : this.#finish(position))
  }

  /** Applies a report. The database must already have received the commands that precede the report. */
  apply({ action, name }: Command): void {
    const [member = "", ...lines] = name.split("\n")
    this.#silence.delete(member)
    if (action === "drained") this.#queue.markDrained(lines.join("\n"), member)
  }

  /** Logs the reports of this member. A `drained` report waits at most `lease` milliseconds for earlier writes. */
  run(id: string, lease: number, send: (action: Command["action"], name: string) => Effect.Effect<void>) {
    const queue = this.#queue
    const alive = Effect.suspend(() => send("alive", reportName(id)))
    /**
     * The position to report on. Once the last reservation that uses the barrier has ended, this is that reservation's
     * position. Until then it is the head's position, or -1 if the head skips the barrier.
     */
    const reached = (): number => {
      const { head, lastBarrier } = queue
      if (head === undefined || head.position > lastBarrier) return lastBarrier
      return head.strength < Strength.drained ? -1 : head.position
    }
    return Effect.gen({ self: this }, function*() {
      for (let next = 0;;) {
        yield* queue.until(() => reached() >= next)
        const { head } = queue
        const position = reached()
        next = Math.max(next, position + 1)
        if (head?.position !== position) {
          // The reservations ended before this member reported. Send `alive`, so that other members wait for it again.
          yield* alive
          continue
        }
        for (let waited = 0; waited < lease && queue.has(head.name); waited += aliveInterval) {
          if (Option.isSome(yield* Effect.timeoutOption(this.#drain(head), aliveInterval))) break
          yield* alive
        }
        yield* send("drained", reportName(id, head.name))
      }
    })
  }

  /** Waits at most `lease` milliseconds for the reports on the reservation `name`, if it is at the head. */
  wait(name: string, lease: number, members: Effect.Effect<ReadonlyArray<string>>): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      const { head } = this.#queue
      if (head?.name !== name || head.strength < Strength.drained || head.hasPassedBarrier) return
      const ids = yield* members
      for (const id of this.#silence.keys()) if (!ids.includes(id)) this.#silence.delete(id)
      const missing = () => ids.filter((id) => !head.drained.has(id) && (this.#silence.get(id) ?? 0) < maxSilence)
      const isOver = () => this.#queue.head !== head || missing().length === 0
      for (let left = lease; left > 0 && !isOver(); left -= aliveInterval) {
        const interval = Math.min(left, aliveInterval)
        const start = Monotonic.nowOf(this.#clock)
        yield* Effect.onExitPrimitive(Effect.timeoutOption(this.#queue.until(isOver), interval), () => {
          // Cap the measured time, so that a pause of this process does not count as another member's silence.
          const waited = Math.min(Monotonic.nowOf(this.#clock) - start, interval)
          for (const id of missing()) this.#silence.set(id, (this.#silence.get(id) ?? 0) + waited)
          return undefined
        })
      }
      head.hasPassedBarrier = true
    })
  }

  #finish(position: number): undefined {
    const left = (this.#writes.get(position) ?? 1) - 1
    if (left > 0) return void this.#writes.set(position, left)
    this.#writes.delete(position)
    this.#writesFinished.openUnsafe()
  }

  /** Waits for this member's writes that are not queued behind the reservation. */
  #drain(reservation: Reservation): Effect.Effect<void> {
    return Effect.suspend(() => {
      if ([...this.#writes.keys()].every((position) => position > reservation.position)) return Effect.void
      this.#writesFinished.closeUnsafe()
      return Effect.andThen(this.#writesFinished.await, this.#drain(reservation))
    })
  }
}
