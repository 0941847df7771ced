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
import type { ControlFields } from "../../statements/protocol/statement.ts"
import { Condition } from "../waiting.ts"

/** Reservations beyond this number are ignored. Their transactions continue optimistically. */
const maxReservations = 1000

/** What a reservation excludes: other reservations, new writes too, or even the writes in flight. */
export const Strength = { none: 0, advisory: 1, exclusive: 2, drained: 3 } as const
export type Strength = typeof Strength[keyof typeof Strength]

export interface Reservation {
  readonly name: string
  /** In a turn, the name of the transaction that holds it. Other members learn it only from a `pass` command. */
  holder?: string | undefined
  /** The number of reservations that this member queued before this one. */
  readonly position: number
  /** The members that have finished their earlier writes. See `writeBarrier.ts`. */
  readonly drained: Set<string>
  readonly strength: Strength
  hasPassedBarrier: boolean
  /** Opens when it ends. A `pass` command opens and replaces it. */
  ended: Latch.Latch
  /** When it expires, in local monotonic time and in cluster time. */
  localEnd: number
  clusterEnd: number
}

export class ReservationQueue {
  onPass: ((holder: string) => void) | undefined
  readonly #clock: Clock.Clock
  readonly #queue = new Map<string, Reservation>()
  #count = 0
  #lastBarrier = -1
  readonly #changed = new Condition()
  readonly until = this.#changed.until

  constructor(clock: Clock.Clock) {
    this.#clock = clock
  }

  get isEmpty(): boolean {
    return this.#queue.size === 0
  }

  get excludesWriters(): boolean {
    return [...this.#queue.values()].some(({ strength }) => strength > Strength.advisory)
  }

  get head(): Reservation | undefined {
    return this.#queue.values().next().value
  }

  /** The position of the latest reservation that uses the write barrier, even if it has ended. Initially -1. */
  get lastBarrier(): number {
    return this.#lastBarrier
  }

  /** The position of a writer: that of its own reservation, or otherwise the end of the queue. */
  positionOf(own: string | undefined): number {
    return this.find(own)?.position ?? this.#count
  }

  /** The reservation with this holder or this name. */
  find(name: string | undefined): Reservation | undefined {
    if (name === undefined) return undefined
    return this.head?.holder === name ? this.head : this.#queue.get(name)
  }

  has(name: string): boolean {
    return (this.find(name)?.localEnd ?? -Infinity) > Monotonic.nowOf(this.#clock)
  }

  setHolder(name: string, holder: string | undefined): void {
    const reservation = this.#queue.get(name)
    if (reservation !== undefined) reservation.holder = holder
    this.#changed.notify()
  }

  /** Applies a reservation command at cluster time `now`. */
  apply({ action, isAdvisory, lease, name, skipsBarrier }: ControlFields["reservation"], now: number): void {
    if (action === "pass") return this.#pass(name)
    if (action === "release") {
      if (this.head?.holder === name) this.#end(this.head.name)
      return this.#end(name)
    }
    const ends = { localEnd: Monotonic.nowOf(this.#clock) + lease, clusterEnd: now + lease }
    const known = this.#queue.get(name)
    if (known !== undefined) Object.assign(known, ends)
    else if (action === "reserve" && this.#queue.size < maxReservations) {
      const position = this.#count++
      const ended = Latch.makeUnsafe()
      this.#queue.set(name, {
        name,
        position,
        drained: new Set(),
        strength: isAdvisory ? Strength.advisory : skipsBarrier ? Strength.exclusive : Strength.drained,
        hasPassedBarrier: false,
        ended,
        ...ends
      })
      if (!skipsBarrier) this.#lastBarrier = position
      this.#changed.notify()
    }
  }

  #pass(names: string): void {
    const [name = "", holder = ""] = names.split("\n")
    const reservation = this.#queue.get(name)
    if (reservation === undefined) return
    const { ended } = reservation
    reservation.ended = Latch.makeUnsafe()
    this.setHolder(name, holder)
    ended.openUnsafe()
    this.onPass?.(holder)
  }

  markDrained(name: string, member: string): void {
    this.#queue.get(name)?.drained.add(member)
    this.#changed.notify()
  }

  /** Drops the reservations that have expired at cluster time `now`. */
  expire(now: number): void {
    const local = Monotonic.nowOf(this.#clock)
    for (const [name, { clusterEnd, localEnd }] of this.#queue) {
      if (clusterEnd < now || localEnd <= local) this.#end(name)
    }
  }

  /** Waits for the reservations before `position`. Later reservations are ignored, so no writer starves. */
  wait(position: number, own?: string): Effect.Effect<void> {
    return Effect.suspend(() => {
      const ignored = this.find(own) === undefined ? Strength.advisory : Strength.none
      const ahead = [...this.#queue.values()].filter((each) => each.position < position && each.strength > ignored)
      return Effect.forEach(ahead, (reservation) => this.#awaitEnd(reservation, own), { discard: true })
    })
  }

  #awaitEnd(reservation: Reservation, own: string | undefined): Effect.Effect<void> {
    return Effect.suspend(() => {
      const { name } = reservation
      if (this.#queue.get(name) !== reservation || this.find(own) === this.head) return Effect.void
      const left = reservation.localEnd - Monotonic.nowOf(this.#clock)
      if (left <= 0) return Effect.sync(() => this.#end(name))
      return Effect.andThen(
        Effect.timeoutOption(reservation.ended.await, Math.ceil(left)),
        this.#awaitEnd(reservation, own)
      )
    })
  }

  #end(name: string): void {
    const reservation = this.#queue.get(name)
    this.#queue.delete(name)
    reservation?.ended.openUnsafe()
    this.#changed.notify()
  }
}
