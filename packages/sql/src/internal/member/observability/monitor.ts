/** Publishes a member's SQL statistics as metrics. The status also shows the statistics of the last few minutes. */
import type * as Part from "effect-raft/Part"
import * as MetricSeries from "effect-raft/shared/MetricSeries"
import * as Monotonic from "effect-raft/shared/Monotonic"
import * as Polling from "effect-raft/shared/Polling"
import * as Clock from "effect/Clock"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as Metric from "effect/Metric"
import * as Record from "effect/Record"
import { sizeOfFile } from "../../sqlite/files/inspectFile.ts"
import type { Backend } from "../../statements/backend.ts"
import { toMillis } from "../../statements/statementTimeout.ts"
import type { RunningStatements } from "./runningStatements.ts"
import { StatementStats } from "./statementStats.ts"

export interface Options {
  /**
   * A statement that takes at least this long is written to the slow-statement log, without its values. `Infinity`
   * turns the log off. Default: 1 second.
   *
   * A line's `outcome` is `ok`, `conflict`, `timeout`, `error` or `interrupted`.
   *
   * - Values are redacted. Parameters, comments and error messages are omitted, and each literal becomes `?`. Table and
   *   column names remain, and any text in double quotes counts as a name.
   * - Some statements are logged only as an outline, such as `SELECT … FROM orders …`, because a value in them could be
   *   mistaken for a name and escape redaction. This applies to schema changes, pragmas, and statements that end in a
   *   conflict, an error or an interruption.
   * - A batch or a commit is logged as its first statement. For a commit, that statement is always an outline.
   * - A statement is cut at 256 characters, and its control characters are replaced.
   * - A member logs at most 20 statements per minute, and then one line that counts the omitted statements and shows
   *   the slowest.
   */
  readonly slowStatementThreshold?: Duration.Input | undefined
}

export interface Observed {
  readonly statements: RunningStatements
  /** The database's path, without symbolic links. Undefined if it is in memory. */
  readonly file: string | undefined
  /** The number of queries that readers are running. */
  readonly runningQueries: (() => number) | undefined
}

export interface Monitor {
  readonly wrap: (backend: Backend) => Backend
  readonly metrics: ReadonlyArray<MetricSeries.Series>
  readonly details: () => Part.Report["details"]
  readonly run: Effect.Effect<never>
}

/**
 * The monitor takes a sample every `sampleInterval` milliseconds, and keeps `maxSamples` of them. The status covers the
 * time since the oldest sample.
 */
const maxSamples = 20
const sampleInterval = 15_000

/** How long file sizes are cached, in milliseconds. */
const sizeMaxAge = 1000

const sampleOf = ({ conflicts, latency, retries, slowStatements }: StatementStats) => ({
  latency: Record.map(latency, ({ state }) => state),
  conflicts,
  retries,
  slowStatements
})

/**
 * Estimates a quantile of the values recorded between two histogram states. Uses linear interpolation, as Prometheus
 * does.
 */
const quantile = (share: number, now: Metric.HistogramState, before: Metric.HistogramState): number | null => {
  const rank = share * (now.count - before.count)
  if (rank === 0) return null
  let lower = 0
  let below = 0
  for (const [i, [boundary, total]] of now.buckets.entries()) {
    const upper = Math.min(boundary, now.max)
    const count = total - (before.buckets[i]?.[1] ?? 0)
    if (count >= rank) return Math.round((lower + (upper - lower) * (rank - below) / (count - below)) * 1000) / 1000
    lower = upper
    below = count
  }
  return now.max
}

const sizesOf = (file: string, clock: Clock.Clock) => {
  let sizes = { fileBytes: 0, walBytes: 0 }
  let readAt = Number.NEGATIVE_INFINITY
  return () => {
    const now = Monotonic.nowOf(clock)
    if (now - readAt < sizeMaxAge) return sizes
    readAt = now
    try {
      sizes = { fileBytes: sizeOfFile(file), walBytes: sizeOfFile(`${file}-wal`) }
    } catch {
      // Keep the previous sizes, so that the metrics stay available. `FileHealth` reports an unreadable file.
    }
    return sizes
  }
}

const seriesOf = (stats: StatementStats, waiting: () => number, sizes: ReturnType<typeof sizesOf> | undefined) => {
  const { gauge, seconds, total } = MetricSeries
  return [
    ...Record.toEntries(stats.latency).map(([kind, histogram]) =>
      seconds("sql_statement", "Latency of SQL statements on this node, including their waits", histogram, { kind })
    ),
    total("sql_conflicts", "SQL transaction attempts that ended in a serialization conflict", () => stats.conflicts),
    total("sql_retries", "SQL transactions that ran again on this node after a conflict", () => stats.retries),
    total("sql_slow_statements", "SQL statements that reached slowStatementThreshold", () => stats.slowStatements),
    gauge("sql_waiting_queries", "SQL queries that have not started to run", waiting),
    gauge("sql_file_bytes", "Size of the SQL database's main file, in bytes", () => sizes?.().fileBytes ?? 0),
    gauge("sql_wal_bytes", "Size of the SQL database's WAL file, in bytes", () => sizes?.().walBytes ?? 0)
  ]
}

/** An invalid threshold is a defect. */
export const make = ({ file, runningQueries, statements }: Observed, options: Options): Effect.Effect<Monitor> =>
  Effect.map(Clock.Clock, (clock) => {
    const { slowStatementThreshold = "1 second" } = options
    const stats = new StatementStats(clock, toMillis(slowStatementThreshold, "slowStatementThreshold"))
    statements.onEnd(stats.onEnd)
    const sizes = file === undefined ? undefined : sizesOf(file, clock)
    const waiting = () => Math.max(0, stats.pendingReads - (runningQueries?.() ?? 0))
    const samples = [sampleOf(stats)]
    const takeSample = Effect.sync(() => samples.push(sampleOf(stats)) > maxSamples && samples.shift())
    const details = () => {
      const now = sampleOf(stats)
      const [before = now] = samples
      return {
        ...sizes?.(),
        waitingQueries: waiting(),
        latency: Record.map(now.latency, (state, kind) => ({
          count: state.count - before.latency[kind].count,
          p50Millis: quantile(0.5, state, before.latency[kind]),
          p99Millis: quantile(0.99, state, before.latency[kind])
        })),
        conflicts: now.conflicts - before.conflicts,
        retries: now.retries - before.retries,
        slowStatements: now.slowStatements - before.slowStatements,
        slowLog: stats.slowLog.recent
      }
    }
    return {
      wrap: (backend) => stats.wrap(backend),
      metrics: seriesOf(stats, waiting, sizes),
      details,
      run: Effect.raceFirst(stats.slowLog.run, Polling.every(sampleInterval, takeSample))
    }
  })
