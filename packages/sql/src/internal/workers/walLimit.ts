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

/** How long reads may wait per `maxWalBytes` of WAL, in milliseconds. */
const baseWait = 3000

/** The initial caps on that wait, in milliseconds. See `#maxWait`. */
const viewCap = 30_000
const queryCap = baseWait

/** How often to check whether the running reads have ended, in milliseconds. */
const pollInterval = 10

/** The delay after a truncation that has timed out or that another process has prevented, in milliseconds. */
const retryDelay = 10_000

export interface Options {
  readonly clock: Clock.Clock
  readonly walBytes: () => number
  /** Whether a long-lived reader, such as a snapshot, pins the WAL. */
  readonly isPinned: () => boolean
  /** Whether the writer has more than `maxWalBytes` to reclaim. `walBytes` also counts uncommitted pages. */
  readonly needsTruncation: Effect.Effect<boolean>
  /** Returns false if a reader has prevented the truncation. */
  readonly truncate: Effect.Effect<boolean>
}

/** The running reads of one kind, oldest first, and the latch that admits new ones. */
interface Reads {
  readonly running: Set<{ readonly startedAt: number }>
  readonly admission: Latch.Latch
  readonly initialCap: number
  /** The duration of the longest read that has ended since the WAL became too large. */
  longest: number
}

const makeReads = (initialCap: number): Reads => ({
  running: new Set(),
  admission: Latch.makeUnsafe(true),
  initialCap,
  longest: 0
})

export class WalLimit {
  readonly #options: Options
  readonly #views = makeReads(viewCap)
  readonly #queries = makeReads(queryCap)
  readonly #isDue = Latch.makeUnsafe()
  #retryAt = Number.NEGATIVE_INFINITY

  constructor(options: Options) {
    this.#options = options
  }

  /** Starts a truncation if the WAL is too large. */
  readonly check = (): void => {
    if (this.#options.walBytes() <= maxWalBytes) this.#views.longest = this.#queries.longest = 0
    else if (this.#mayTruncate) this.#isDue.openUnsafe()
  }

  get #mayTruncate(): boolean {
    return !this.#options.isPinned() && this.#now >= this.#retryAt &&
      [this.#views, this.#queries].every((reads) => this.#ageOf(reads) < this.#maxWait(reads))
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
    if (!(yield* this.#options.needsTruncation) || !this.#mayTruncate) return
    this.#views.admission.closeUnsafe()
    // Time out the truncation, so that reads do not wait indefinitely behind a slow or stuck entry.
    const truncate = Effect.tapError(Effect.timeout(this.#options.truncate, baseWait), () => this.#backOff)
    if (!(yield* this.#drain(this.#views)) || (yield* truncate)) return
    this.#queries.admission.closeUnsafe()
    if (!(yield* this.#drain(this.#queries)) || (yield* truncate)) return
    yield* this.#backOff
  })

  readonly #backOff = Effect.sync(() => void (this.#retryAt = this.#now + retryDelay))

  /** Waits until the running reads have ended. Returns false once one of them is older than the maximum wait. */
  readonly #drain = Effect.fnUntraced({ self: this }, function*(reads: Reads) {
    const maxAge = this.#maxWait(reads)
    while (reads.running.size > 0 && this.#ageOf(reads) < maxAge) yield* Effect.sleep(pollInterval)
    return reads.running.size === 0
  })

  get #now(): number {
    return Monotonic.nowOf(this.#options.clock)
  }

  /**
   * How long new reads may wait. The wait grows with the WAL, up to a cap that rises only after a long read has ended.
   * Overlapping reads of any duration are therefore eventually drained, but a read that never ends cannot block new
   * reads for long.
   */
  #maxWait({ initialCap, longest }: Reads): number {
    return Math.min(Math.max(initialCap, 2 * longest), baseWait * this.#options.walBytes() / maxWalBytes)
  }

  #ageOf({ running: [oldest] }: Reads): number {
    return oldest === undefined ? 0 : this.#now - oldest.startedAt
  }

  #enter(reads: Reads): () => void {
    const read = { startedAt: this.#now }
    reads.running.add(read)
    return () => {
      reads.running.delete(read)
      reads.longest = Math.max(reads.longest, this.#now - read.startedAt)
    }
  }
}
