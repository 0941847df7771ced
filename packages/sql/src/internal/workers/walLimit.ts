/**
 * Bounds the size of the WAL under overlapping reads.
 *
 * SQLite resets its WAL only at a moment without readers, so overlapping reads make it grow without bound. Above
 * `maxWalBytes`, new views (read-only transactions and streams) wait until the open views have ended, and the writer
 * then truncates the WAL. Queries wait only if that truncation fails. If an open read is already older than the maximum
 * wait, new reads do not wait.
 */
import * as Monotonic from "effect-raft/shared/Monotonic"
import type * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { Scope } from "effect/Scope"

export const maxWalBytes = 32 * 1024 * 1024

/**
 * The maximum waits, in milliseconds. A query waits up to `baseWait`. For a view, the limit is `baseWait` when the WAL
 * has `maxWalBytes`, and grows with the WAL up to `maxWait`.
 */
const [baseWait, maxWait] = [3000, 30_000] as const

/** The interval at which the end of the running reads is checked, in milliseconds. */
const pollInterval = 10

/** The delay after a truncation that has timed out or that another process has prevented, in milliseconds. */
const retryDelay = 10_000

export interface Options {
  readonly clock: Clock.Clock
  readonly walBytes: () => number
  /** Whether a long-lived reader, such as a snapshot, pins the WAL. */
  readonly isPinned: () => boolean
  /** Returns false if a reader has prevented the truncation. */
  readonly truncate: Effect.Effect<boolean>
}

/** The running reads of one kind, oldest first, and the latch that admits new ones. */
interface Reads {
  readonly running: Set<{ readonly startedAt: number }>
  readonly admission: Latch.Latch
}

const makeReads = (): Reads => ({ running: new Set(), admission: Latch.makeUnsafe(true) })

export class WalLimit {
  readonly #options: Options
  readonly #views = makeReads()
  readonly #queries = makeReads()
  readonly #isDue = Latch.makeUnsafe()
  #retryAt = Number.NEGATIVE_INFINITY

  constructor(options: Options) {
    this.#options = options
  }

  /** Starts a truncation if the WAL is too large. */
  readonly check = (): void => {
    const { isPinned, walBytes } = this.#options
    if (walBytes() <= maxWalBytes || isPinned() || this.#now < this.#retryAt) return
    if (this.#ageOf(this.#views) >= this.#viewWait || this.#ageOf(this.#queries) >= baseWait) return
    this.#views.admission.closeUnsafe()
    this.#isDue.openUnsafe()
  }

  /** Admits a view, which lasts until the scope closes. */
  readonly admitView: Effect.Effect<void, never, Scope> = Effect.suspend(() => {
    this.check()
    const enter = Effect.acquireRelease(Effect.sync(() => this.#enter(this.#views)), (leave) => Effect.sync(leave))
    return Effect.asVoid(this.#views.admission.whenOpen(enter))
  })

  admitQuery<A, E>(query: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return this.#queries.admission.whenOpen(Effect.suspend(() => {
      const leave = this.#enter(this.#queries)
      return Effect.ensuring(query, Effect.sync(leave))
    }))
  }

  readonly run: Effect.Effect<never> = Effect.forever(Effect.gen({ self: this }, function*() {
    yield* this.#isDue.await
    yield* Effect.ensuring(
      Effect.ignoreCause(this.#truncate),
      Effect.sync(() => {
        this.#isDue.closeUnsafe()
        for (const { admission } of [this.#views, this.#queries]) admission.openUnsafe()
      })
    )
  }))

  readonly #truncate = Effect.gen({ self: this }, function*() {
    // Time out the truncation, so that reads do not wait indefinitely behind a slow or stuck entry.
    const truncate = Effect.tapError(Effect.timeout(this.#options.truncate, baseWait), () => this.#backOff)
    if (!(yield* this.#drain(this.#views, this.#viewWait)) || (yield* truncate)) return
    this.#queries.admission.closeUnsafe()
    if (!(yield* this.#drain(this.#queries, baseWait)) || (yield* truncate)) return
    yield* this.#backOff
  })

  readonly #backOff = Effect.sync(() => void (this.#retryAt = this.#now + retryDelay))

  /** Waits until the running reads have ended. Returns false once one of them is `maxAge` old. */
  readonly #drain = Effect.fnUntraced({ self: this }, function*(reads: Reads, maxAge: number) {
    while (reads.running.size > 0 && this.#ageOf(reads) < maxAge) yield* Effect.sleep(pollInterval)
    return reads.running.size === 0
  })

  get #now(): number {
    return Monotonic.nowOf(this.#options.clock)
  }

  get #viewWait(): number {
    return Math.min(maxWait, baseWait * this.#options.walBytes() / maxWalBytes)
  }

  #ageOf({ running: [oldest] }: Reads): number {
    return oldest === undefined ? 0 : this.#now - oldest.startedAt
  }

  #enter({ running }: Reads): () => void {
    const read = { startedAt: this.#now }
    running.add(read)
    return () => void running.delete(read)
  }
}
