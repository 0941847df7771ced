/**
 * Measures event loop stalls and peak memory.
 *
 * A turn is the main thread's CPU time between two timer callbacks, so other processes do not affect it, and it
 * overestimates by up to two milliseconds. V8 reports when it collects garbage, but not the collection's share of a
 * turn, so turns with a collection are reported separately.
 */
import { Effect, Predicate } from "effect"
import { constants, type PerformanceEntry, PerformanceObserver } from "node:perf_hooks"

export interface Stalls {
  /** The longest turn without garbage collection, in milliseconds. */
  readonly longest: number
  /** The longest turn with garbage collection, in milliseconds. */
  readonly collecting: number
  /** The peak memory of the process, in MiB. */
  readonly memory: number
}

/** An interval on the `performance` clock. */
interface Span {
  readonly start: number
  readonly end: number
}

interface Turn extends Span {
  readonly used: number
}

/** Turns shorter than this many milliseconds are ignored. */
const shortest = 2

const used = (): number => {
  const { system, user } = process.threadCpuUsage()
  return (system + user) / 1000
}

/** The kind of a garbage collection, which Node's type definitions omit. */
const kindOf = (entry: PerformanceEntry): unknown =>
  Predicate.hasProperty(entry, "detail") && Predicate.hasProperty(entry.detail, "kind") ? entry.detail.kind : undefined

/** Tracks garbage collection intervals. A major collection includes the incremental marking before it. */
const collections = (): () => ReadonlyArray<Span> => {
  let spans: Array<Span> = []
  let markingSince: number | undefined
  new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      const { duration, startTime } = entry
      const kind = kindOf(entry)
      if (kind === constants.NODE_PERFORMANCE_GC_INCREMENTAL) markingSince ??= startTime
      const isMajor = kind === constants.NODE_PERFORMANCE_GC_MAJOR
      spans.push({ start: isMajor ? markingSince ?? startTime : startTime, end: startTime + duration })
      if (isMajor) markingSince = undefined
    }
  }).observe({ entryTypes: ["gc"] })
  return () => {
    const found = markingSince === undefined ? spans : [...spans, { start: markingSince, end: performance.now() }]
    spans = []
    return found
  }
}

/** Starts monitoring. The returned effect yields the measurements since it last ran. */
export const watch = (): Effect.Effect<Stalls> => {
  const collected = collections()
  let turns: Array<Turn> = []
  let last = { at: performance.now(), used: used() }
  const sample = () => {
    const now = { at: performance.now(), used: used() }
    const turn = { start: last.at, end: now.at, used: now.used - last.used }
    if (turn.used >= shortest) turns.push(turn)
    last = now
  }
  setInterval(sample, 1).unref()
  // Node reports a collection a few turns later.
  return Effect.map(Effect.sleep("50 millis"), () => {
    sample()
    const spans = collected()
    const isCollecting = (turn: Turn) => spans.some(({ start, end }) => start <= turn.end && end >= turn.start)
    const longestFirst = turns.sort((left, right) => right.used - left.used)
    const stalls = {
      longest: longestFirst.find((turn) => !isCollecting(turn))?.used ?? 0,
      collecting: longestFirst.find(isCollecting)?.used ?? 0,
      memory: process.resourceUsage().maxRSS / 1024
    }
    turns = []
    // Excludes the time of this computation.
    last = { at: performance.now(), used: used() }
    return stalls
  })
}
