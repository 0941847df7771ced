/** The calls in flight to a custom state machine or a part, which `stuckEntry.ts` polls for the `stuck` alarm. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as Eager from "../primitives/eager.ts"

/** Each call has its own object, so that a series of short calls does not look like a long one. */
export interface RunningCall {
  /** The ID of the part; undefined for the state machine of the whole node. */
  readonly part: string | undefined
  /** What the call does, for an alarm. */
  readonly work: string
  /** Whether later commands and queries wait for the call. */
  readonly isExclusive: boolean
}

/** Holds a call while the state machine is responsible for its progress. */
interface Slot {
  call: RunningCall | undefined
}

export class RunningCalls {
  readonly #part: string | undefined
  readonly #isWatched: boolean
  readonly #slots = new Set<Slot>()

  /** `isWatched` is false if the state machine reports stuck entries itself. */
  constructor(part: string | undefined, isWatched: boolean) {
    this.#part = part
    this.#isWatched = isWatched
  }

  readonly all = (): ReadonlyArray<RunningCall> => [...this.#slots].flatMap(({ call }) => call ?? [])

  watch<A, E>(call: Effect.Effect<A, E>, work: string): Effect.Effect<A, E> {
    return !this.#isWatched || Eager.hasSucceeded(call) ? call : this.#during(() => call, work, true)
  }

  /** A large snapshot takes long, so each of its chunks counts as a call. */
  watchSnapshot(chunks: Stream.Stream<Uint8Array>): Stream.Stream<Uint8Array> {
    const work = "the next chunk of its snapshot"
    return Stream.transformPull(chunks, (pull) => Effect.succeed(this.#during(() => pull, work, false)))
  }

  /** Counts only the time since `restore` last received a chunk, and not while it waits for the next. */
  watchRestore<E>(
    restore: (chunks: Stream.Stream<Uint8Array, E>) => Effect.Effect<void, E>,
    chunks: Stream.Stream<Uint8Array, E>
  ): Effect.Effect<void, E> {
    const work = "a step of restoring a snapshot"
    const pausing = (slot: Slot) =>
      Stream.transformPull(chunks, (pull) =>
        Effect.succeed(Effect.suspend(() => {
          slot.call = undefined
          return Effect.onExitPrimitive(pull, () => void (slot.call = this.#callOf(work, true)))
        })))
    return this.#during((slot) => restore(pausing(slot)), work, true)
  }

  #callOf(work: string, isExclusive: boolean): RunningCall {
    return { part: this.#part, work, isExclusive }
  }

  #during<A, E>(run: (slot: Slot) => Effect.Effect<A, E>, work: string, isExclusive: boolean): Effect.Effect<A, E> {
    return Effect.suspend(() => {
      const slot = { call: this.#callOf(work, isExclusive) }
      const call = run(slot)
      this.#slots.add(slot)
      return Effect.onExitPrimitive(call, () => void this.#slots.delete(slot))
    })
  }
}
