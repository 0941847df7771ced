/**
 * Answers a query again whenever its answer changes.
 *
 * The consumer pulls. While it does not ask, the node computes no answers for it. So the consumer misses the answers in
 * between.
 */
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Stream from "effect/Stream"
import type { RequestError } from "../../driver/requests/requestErrors.ts"
import type { Question } from "../localQueries.ts"
import * as WatchScheduler from "./watchScheduler.ts"

/** A query whose answers are wanted again and again. */
export interface Watched {
  readonly tag: string
  readonly payload: unknown
  readonly options: WatchScheduler.Options | undefined
}

export interface Node extends WatchScheduler.Node {
  /** Shared by all who watch the node. */
  readonly watches?: WatchScheduler.WatchScheduler
}

/**
 * With `maxAge` a watch also checks at intervals that the state is fresh enough. This is the shortest interval, in
 * milliseconds.
 */
const shortestLook = 100

/**
 * The answers of a query. The first one is as fresh as `options` say. The others are read from the state of this node.
 */
export const answers = (
  { watches, ...node }: Node,
  { options = {}, payload = {}, tag }: Watched
): Stream.Stream<unknown, RequestError> => {
  const question = { tag, payload }
  const { maxAge = Number.POSITIVE_INFINITY } = options
  const all = watches ?? new WatchScheduler.WatchScheduler(node)
  const another = (last: WatchScheduler.Last): Effect.Effect<WatchScheduler.Last, RequestError> =>
    maxAge === Number.POSITIVE_INFINITY ? all.next(question, last) : look(node, question, last, maxAge)
  const start: WatchScheduler.Last | undefined = undefined
  return Stream.unfold<WatchScheduler.Last | undefined, unknown, RequestError, never>(
    start,
    (last) =>
      Effect.map(
        last === undefined ? all.first(question, options) : another(last),
        (now) => [now.answer, now] as const
      )
  )
}

/** Asks at intervals, and after changes, until there is another answer. */
const look = (
  node: WatchScheduler.Node,
  question: Question,
  last: WatchScheduler.Last,
  maxAge: number
): Effect.Effect<WatchScheduler.Last, RequestError> => {
  const news = Effect.timeoutOption(node.feed.changed(last.version), Math.max(maxAge, shortestLook))
  const again = Effect.andThen(news, WatchScheduler.askPatiently(node, question, last, maxAge))
  return Effect.flatMap(
    again,
    (now) =>
      Equal.equals(now.answer, last.answer)
        ? look(node, question, { ...now, answer: last.answer }, maxAge)
        : Effect.succeed(now)
  )
}
