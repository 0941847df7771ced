/**
 * A stream that emits a query's result whenever it changes.
 *
 * The stream is pull-based. The node computes no results while the consumer is not pulling, so intermediate results are
 * skipped.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as Millis from "../../../shared/Millis.ts"
import * as RefreshInterval from "../../../shared/RefreshInterval.ts"
import type { RequestError } from "../../driver/requests/requestErrors.ts"
import type { QueryRequest } from "../definition/localQueries.ts"
import { isSameResult } from "./sameResult.ts"
import * as WatchScheduler from "./watchScheduler.ts"

/** A watched query. */
export interface Watched {
  readonly tag: string
  readonly payload: unknown
  readonly options: WatchScheduler.Options | undefined
  /** The refresh interval, in milliseconds. */
  readonly refresh?: number | undefined
}

export interface Node extends WatchScheduler.Node {
  /** Shared by all watches on the node. */
  readonly watches: WatchScheduler.WatchScheduler
}

/**
 * With `maxAge`, a watch also checks the staleness bound periodically. This is the minimum interval, in milliseconds.
 */
const minPollInterval = 100

/** The results of a query. The first has the consistency in `options`; later ones are read from this node's state. */
export const results = (
  node: Node,
  { options = {}, payload = {}, refresh, tag }: Watched
): Stream.Stream<unknown, RequestError> => {
  const request = { tag, payload, refresh }
  const maxAge = Millis.ofMaxAge(options.maxAge)
  const refreshed = { ...request, refresh: refresh ?? RefreshInterval.byDefault }
  const nextResult = (
    last: WatchScheduler.VersionedResult
  ): Effect.Effect<WatchScheduler.VersionedResult, RequestError> => {
    // A query may first read the clock on a later state.
    if (last.readsClock === true) return poll(node, refreshed, { ranAt: 0, ...last }, maxAge)
    const next = maxAge === Number.POSITIVE_INFINITY && refresh === undefined
      ? node.watches.next(request, last)
      : poll(node, request, last, maxAge)
    const isOnlyTimed = (now: WatchScheduler.VersionedResult) =>
      now.readsClock === true && isSameResult(now.value, last.value)
    return Effect.flatMapEager(next, (now) => isOnlyTimed(now) ? nextResult(now) : Effect.succeed(now))
  }
  const start: WatchScheduler.VersionedResult | undefined = undefined
  return Stream.unfold<WatchScheduler.VersionedResult | undefined, unknown, RequestError, never>(
    start,
    (last) =>
      Effect.map(
        last === undefined ? node.watches.first(request, options) : nextResult(last),
        (now) => [now.value, now] as const
      )
  )
}

/** Re-runs the query periodically and on a change, until its result differs or it starts to read the clock. */
const poll = (
  node: Node,
  request: QueryRequest,
  last: WatchScheduler.VersionedResult,
  maxAge: number
): Effect.Effect<WatchScheduler.VersionedResult, RequestError> => {
  const changed = node.watches.anyChanged([{ request, shared: last }], last.version)
  const rerun = (change: Option.Option<unknown>) =>
    Option.isSome(change) || WatchScheduler.isRefreshed(request)
      ? node.watches.latest(request, maxAge)
      : WatchScheduler.rerunWithRetry(node, request, last, maxAge)
  return Effect.flatMap(
    Effect.flatMap(Effect.timeoutOption(changed, Math.max(maxAge, minPollInterval)), rerun),
    (now) =>
      isSameResult(now.value, last.value) && now.readsClock === last.readsClock
        ? poll(node, request, { ...now, value: last.value }, maxAge)
        : Effect.succeed(now)
  )
}
