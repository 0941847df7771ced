/**
 * A member's queue of reservations, in log order. See `reservations.ts`.
 *
 * The queue is not part of the replicated state. A reservation expires one lease after its latest log entry, by the
 * local clock or by cluster time, whichever comes first. Cluster time is needed to expire the old reservations that a
 * member replays after a restart.
 */
import * as Monotonic from "effect-raft/shared/Monotonic"
import type * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { ControlFields } from "../protocol/statement.ts"

/** Reservations beyond this number are ignored. Their transactions continue optimistically. */
const maxReservations = 1000

interface Reservation {
  readonly ended: Latch.Latch
  /** When it expires, in local monotonic time and in cluster time. */
  localEnd: number
  clusterEnd: number
}

export class ReservationQueue {
  readonly #clock: Clock.Clock
  readonly #queue = new Map<string, Reservation>()

  constructor(clock: Clock.Clock) {
    this.#clock = clock
  }

  get isEmpty(): boolean {
    return this.#queue.size === 0
  }

  has(name: string): boolean {
    return (this.#queue.get(name)?.localEnd ?? -Infinity) > Monotonic.nowOf(this.#clock)
  }

  /** Applies a reservation command at cluster time `now`. */
  apply({ action, lease, name }: ControlFields["reservation"], now: number): void {
    if (action === "release") return this.#end(name)
    const ends = { localEnd: Monotonic.nowOf(this.#clock) + lease, clusterEnd: now + lease }
    const known = this.#queue.get(name)
    if (known !== undefined) Object.assign(known, ends)
    else if (action === "reserve" && this.#queue.size < maxReservations) {
      this.#queue.set(name, { ended: Latch.makeUnsafe(), ...ends })
    }
  }

  /** Drops the reservations that have expired at cluster time `now`. */
  expire(now: number): void {
    const local = Monotonic.nowOf(this.#clock)
    for (const [name, { clusterEnd, localEnd }] of this.#queue) {
      if (clusterEnd < now || localEnd <= local) this.#end(name)
    }
  }

  /** Waits for the reservations that are ahead of `own` now. Later reservations are ignored, so no writer starves. */
  wait(own: string | undefined): Effect.Effect<void> {
    return Effect.suspend(() => {
      const all = [...this.#queue]
      const position = all.findIndex(([name]) => name === own)
      const ahead = position < 0 ? all : all.slice(0, position)
      return Effect.forEach(ahead, ([name, reservation]) => this.#awaitEnd(name, reservation), { discard: true })
    })
  }

  #awaitEnd(name: string, reservation: Reservation): Effect.Effect<void> {
    return Effect.suspend(() => {
      if (this.#queue.get(name) !== reservation) return Effect.void
      const left = reservation.localEnd - Monotonic.nowOf(this.#clock)
      if (left <= 0) return Effect.sync(() => this.#end(name))
      return Effect.andThen(
        Effect.timeoutOption(reservation.ended.await, Math.ceil(left)),
        this.#awaitEnd(name, reservation)
      )
    })
  }

  #end(name: string): void {
    const reservation = this.#queue.get(name)
    this.#queue.delete(name)
    reservation?.ended.openUnsafe()
  }
}
