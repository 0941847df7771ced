/**
 * Runs frequent, cheap queries on the node's event loop, which saves the round trip to a reader process.
 *
 * After a query has succeeded in a reader several times, `admission.ts` decides whether it may run inline. A write can
 * change a query plan or add a large row. The writer reports such writes, and each report invalidates all decisions.
 * While the writer has a batch in flight, queries therefore wait for its response or go to a reader.
 */
import * as Monotonic from "effect-raft/shared/Monotonic"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import type { Scope } from "effect/Scope"
import type { Verdict } from "../../../sqlite/readers/admission.ts"
import { InlineConnection } from "../../../sqlite/readers/inlineConnection.ts"
import type { Outcome, Request, ResultSet } from "../../../statements/protocol/statement.ts"
import type { Writer } from "../../../workers/writer.ts"
import type { Readers } from "../../backend/localBackend.ts"
import type { FileHealth } from "../fileHealth.ts"
import { TimeSlices } from "./timeSlices.ts"

/** The limits of the tracked SQL strings: their number, and the length of each. */
const maxTracked = 1000
const maxSqlLength = 1000

/** A query gets its admission check after this many successful runs in a reader. */
const runsBeforeVerdict = 8

/** How long an inline query may take, in milliseconds. */
const queryBudget = 1

/** The maximum number of times that a query waits for the writer's batches. It then goes to a reader. */
const maxDrains = 2

/** After a query fails or times out inline, it runs this many times in a reader. */
const runsAfterGivingUp = 32

/** The next admission check waits this many times as long as the last one scanned, which limits scans to 5 %. */
const pauseFactor = 19

/** A failed check counts as a scan of its whole duration, and of at least this many milliseconds. */
const minFailedMillis = 5000

/** Common table expressions are excluded, because nested ones can take exponential time to compile. */
const isCandidate = (sql: string): boolean =>
  sql.length <= maxSqlLength && /^\s*select\b/i.test(sql) && !/\bwith\b/i.test(sql)

interface Tracked {
  isAdmitted: boolean | undefined
  /** How many more times a reader must run the query before it is judged or runs inline again. */
  remaining: number
}

export interface Options {
  readonly connection: Pick<InlineConnection, "close" | "forget" | "isOpen" | "run">
  readonly health: Pick<FileHealth, "isConfirmed">
  readonly judge: (sql: string, known: Verdict["measured"]) => Effect.Effect<Verdict>
  readonly fork: (effect: Effect.Effect<void>) => void
  /** A monotonic time in milliseconds. */
  readonly now: () => number
}

export class InlineReads {
  readonly #options: Options
  #tracked = new Map<string, Tracked>()
  #measured = new Map<string, boolean>()
  /** Infinite while a verdict is in progress. */
  #nextVerdictAt = 0

  constructor(options: Options) {
    this.#options = options
  }

  admits({ sql }: Request): boolean {
    const tracked = this.#tracked.get(sql)
    return tracked?.isAdmitted === true && tracked.remaining <= 0
  }

  /** Returns undefined if a reader process must run the query. */
  run(request: Request): ResultSet | undefined {
    const tracked = this.#tracked.get(request.sql)
    if (tracked === undefined || !this.admits(request)) return undefined
    const { connection, health, now } = this.#options
    // Once the connection is open, only the main file needs checking: the connection keeps using the writer's WAL and
    // WAL index, even if another process deletes or replaces them.
    const files = connection.isOpen ? "main" : "all"
    const resultSet = connection.run(request, now() + queryBudget)
    if (resultSet === undefined) tracked.remaining = runsAfterGivingUp
    if (health.isConfirmed(files)) return resultSet
    if (files === "all") connection.close()
    return undefined
  }

  /** Records a query that a reader process has run. */
  observe({ sql }: Request, outcome: Outcome): void {
    if ("rejection" in outcome) return
    let tracked = this.#tracked.get(sql)
    if (tracked === undefined) {
      if (!isCandidate(sql)) return
      if (this.#tracked.size >= maxTracked) this.#forgetQueries()
      this.#tracked.set(sql, tracked = { isAdmitted: undefined, remaining: runsBeforeVerdict })
    }
    const isDue = --tracked.remaining <= 0 && tracked.isAdmitted === undefined
    if (isDue && this.#options.now() >= this.#nextVerdictAt) this.#judge(sql, tracked)
  }

  /** Invalidates all verdicts and measurements. A verdict in progress writes to the old maps, so it is dropped too. */
  invalidate(): void {
    this.#measured = new Map()
    this.#forgetQueries()
  }

  /** Call it when the file is replaced, and before the writer closes. */
  close(): void {
    this.invalidate()
    this.#options.connection.close()
  }

  #forgetQueries(): void {
    this.#tracked = new Map()
    this.#options.connection.forget()
  }

  #judge(sql: string, tracked: Tracked): void {
    const { fork, judge, now } = this.#options
    const measured = this.#measured
    const start = now()
    this.#nextVerdictAt = Number.POSITIVE_INFINITY
    fork(Effect.map(judge(sql, measured), (verdict) => {
      tracked.isAdmitted = verdict.isAdmitted
      for (const [tree, isSmall] of verdict.measured) measured.set(tree, isSmall)
      const millis = verdict.scanMillis ?? Math.max(minFailedMillis, now() - start)
      this.#nextVerdictAt = now() + millis * pauseFactor
    }))
  }
}

/**
 * Puts inline reads in front of a pool of readers. Close this scope before the writer's scope, so that the writer can
 * delete the WAL.
 */
export const open = Effect.fnUntraced(function*(
  health: Pick<FileHealth, "file" | "isConfirmed">,
  writer: Writer,
  pool: Pick<Readers, "read"> & Pick<Options, "judge">,
  drained: Effect.Effect<unknown>
): Effect.fn.Return<Pick<Readers, "read"> & Pick<InlineReads, "close">, never, Scope> {
  // Use the system clock, so that the time budgets also work under a test clock.
  const clock = Clock.Clock.defaultValue()
  const now = () => Monotonic.nowOf(clock)
  const fork = yield* FiberSet.makeRuntime<never, void, never>()
  const connection = new InlineConnection(health.file, now)
  const inline = new InlineReads({ connection, health, judge: pool.judge, fork, now })
  const slices = new TimeSlices(now, fork)
  writer.onChangedCosts = () => inline.invalidate()
  let isOpen = true
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      isOpen = false
      inline.close()
      slices.close()
    })
  )
  const inReader: Readers["read"] = (request) =>
    Effect.map(pool.read(request), (outcome) => {
      if (isOpen) inline.observe(request, outcome)
      return outcome
    })
  const read = (request: Request, drains: number): ReturnType<Readers["read"]> => {
    if (!inline.admits(request)) return inReader(request)
    if (!writer.isSettled) {
      return drains > 0 ? Effect.flatMap(drained, () => read(request, drains - 1)) : inReader(request)
    }
    return slices.run(() => {
      if (!writer.isSettled) return read(request, drains)
      const resultSet = inline.run(request)
      return resultSet === undefined ? inReader(request) : Effect.succeed(resultSet)
    }, () => inReader(request))
  }
  return { read: (request) => Effect.suspend(() => read(request, maxDrains)), close: () => inline.close() }
})
