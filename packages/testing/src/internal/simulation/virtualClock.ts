/**
 * The virtual time of a simulation, as Effect's `Clock`.
 *
 * Time stands still while tasks run. When no task is left, the simulation advances the time to the earliest timer. Time
 * has a resolution of one millisecond: sleeps are rounded up, and a sleep of 0 only yields. Computations take no time,
 * so this clock does not show how fast a program is.
 *
 * @since 0.1.0
 */
import type * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"

/**
 * A sleeping fiber. `fire` wakes it. The owner is the one that `clockOf` was called with.
 *
 * @category models
 * @since 0.1.0
 */
export interface Timer<Owner> {
  readonly at: number
  /** Orders timers that expire at the same time: the smaller one was set first. */
  readonly sequence: number
  readonly owner: Owner
  readonly fire: () => void
  isCancelled: boolean
}

/**
 * @category models
 * @since 0.1.0
 */
export class SimulatedTime<Owner> {
  #now: number
  #sequence = 0
  readonly #timers: Array<Timer<Owner>> = []

  /** The time begins at `start`, in milliseconds since 1970. */
  constructor(start: number) {
    this.#now = start
  }

  /** Milliseconds since 1970. */
  get now(): number {
    return this.#now
  }

  /** Advances to the earliest timer. Removes and returns all timers of that time. Without timers the time stays. */
  advance(isWanted: (timer: Timer<Owner>) => boolean): ReadonlyArray<Timer<Owner>> {
    const due: Array<Timer<Owner>> = []
    while (true) {
      const first = this.#timers[0]
      if (first === undefined || (due[0] !== undefined && first.at > due[0].at)) return due
      this.#removeFirst()
      if (first.isCancelled || !isWanted(first)) continue
      this.#now = first.at
      due.push(first)
    }
  }

  /** How many timers have been set. */
  get count(): number {
    return this.#sequence
  }

  /** Whether one of the first `count` timers is still pending. */
  hasEarlier(count: number, isWanted: (timer: Timer<Owner>) => boolean): boolean {
    return this.#timers.some((timer) => timer.sequence < count && !timer.isCancelled && isWanted(timer))
  }

  /** The number of pending timers of the owner. */
  countOf(owner: Owner): number {
    return this.#timers.filter((timer) => timer.owner === owner && !timer.isCancelled).length
  }

  /** A clock whose timers belong to `owner`. */
  clockOf(owner: Owner): Clock.Clock {
    const nanoseconds = () => BigInt(this.#now) * 1_000_000n
    const sleep = (duration: Duration.Duration): Effect.Effect<void> => {
      const milliseconds = Math.ceil(Duration.toMillis(duration))
      if (milliseconds <= 0) return Effect.yieldNow
      if (!Number.isFinite(milliseconds)) return Effect.never
      return Effect.callback((resume) => {
        const timer = this.#add(this.#now + milliseconds, owner, () => resume(Effect.void))
        return Effect.sync(() => {
          timer.isCancelled = true
        })
      })
    }
    return {
      currentTimeMillisUnsafe: () => this.#now,
      currentTimeMillis: Effect.sync(() => this.#now),
      currentTimeNanosUnsafe: nanoseconds,
      currentTimeNanos: Effect.sync(nanoseconds),
      monotonicTimeNanosUnsafe: nanoseconds,
      monotonicTimeNanos: Effect.sync(nanoseconds),
      sleep
    }
  }

  #add(at: number, owner: Owner, fire: () => void): Timer<Owner> {
    const timer: Timer<Owner> = { at, sequence: this.#sequence++, owner, fire, isCancelled: false }
    const heap = this.#timers
    let place = heap.length
    heap.push(timer)
    while (place > 0) {
      const above = (place - 1) >> 1
      const parent = heap[above]
      if (parent === undefined || isEarlier(parent, timer)) break
      heap[place] = parent
      place = above
    }
    heap[place] = timer
    return timer
  }

  /** Removes the first timer of the heap, and restores the order of the heap. */
  #removeFirst(): void {
    const heap = this.#timers
    const last = heap.pop()
    if (last === undefined || heap.length === 0) return
    let place = 0
    while (true) {
      const left = heap[2 * place + 1]
      const right = heap[2 * place + 2]
      if (left === undefined) break
      const isRight = right !== undefined && isEarlier(right, left)
      const child = isRight ? right : left
      if (isEarlier(last, child)) break
      heap[place] = child
      place = 2 * place + (isRight ? 2 : 1)
    }
    heap[place] = last
  }
}

const isEarlier = (one: Timer<unknown>, other: Timer<unknown>): boolean =>
  one.at < other.at || (one.at === other.at && one.sequence < other.sequence)
