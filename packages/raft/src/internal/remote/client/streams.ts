/** The streams of clients outside of the cluster: the answers of a query, and the changes of a service. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { Busy, NotLeader, Unknown } from "../../../RaftError.ts"
import type { Place } from "../../commands/changes/changeBuffer.ts"
import { type Change, stream } from "../../service/watch/changeStream.ts"
import type { Watched } from "../../service/watch/watchStream.ts"
import {
  type Change as EncodedChange,
  type News,
  type Outcome,
  type RunQueries,
  understood
} from "../protocol/clientMessages.ts"
import type { Operation } from "../protocol/payloadCodecs.ts"
import type { Failover } from "./failover.ts"
import { type Request, wait } from "./longPoll.ts"
import * as PendingCalls from "./pendingCalls.ts"
import * as ReplyDecoder from "./replyDecoder.ts"
import { RetryPolicy } from "./retryPolicy.ts"

type RequestError = NotLeader | Busy | Unknown

export interface Options {
  readonly poll: (request: Request) => Effect.Effect<News, NotLeader>
  readonly exchange: Failover
  /** How long the first answer may take, in milliseconds. */
  readonly requestTimeout: number
  /** Makes the request for a query. */
  readonly requestOf: (watched: Watched) => Omit<RunQueries, "seen" | "wait" | "speaks">
  readonly operationOf: (tag: string) => Operation | undefined
  readonly service: string
  readonly readChange: (change: EncodedChange) => Change
}

interface Last {
  readonly answer: unknown
  readonly hash: string
}

const none: Last = { answer: undefined, hash: "" }

/**
 * The answers of a query. The first one fails as the query itself does. After it the client repeats the request, at
 * another member if need be, until the query has another answer.
 */
export const answers = (options: Options, watched: Watched): Stream.Stream<unknown, RequestError> => {
  const { exchange, operationOf, poll, requestOf, requestTimeout } = options
  const operation = operationOf(watched.tag)
  const read = operation === undefined ? (outcome: Outcome) => outcome : ReplyDecoder.decoder(operation)
  /** Why the members that have answered do not have an answer for this release. */
  let absence: string | undefined
  const next = Effect.fnUntraced(function*(last: Last) {
    const request = requestOf(watched)
    const attempts = new RetryPolicy()
    while (true) {
      const news = yield* poll({ ...request, unlike: last.hash, wait })
      const { hash = "", outcomes: [outcome] = [] } = news
      if (outcome === undefined || "open" in outcome) continue
      const found = ReplyDecoder.readWith(read, understood(outcome))
      if ("absent" in found) {
        absence = found.absent
        attempts.failed({})
        yield* attempts.rest(exchange.size(), Number.POSITIVE_INFINITY)
        continue
      }
      // A query has no error of its own. What it throws is a defect.
      const answer = yield* Effect.orDie(ReplyDecoder.resultOf(found))
      const now: Last = { answer, hash }
      return [answer, now] as const
    }
  })
  const late = Effect.suspend((): Effect.Effect<never, RequestError> => {
    if (absence !== undefined) return Effect.fail(ReplyDecoder.busyFor(absence))
    const reason = exchange.unreachable()
    return PendingCalls.unanswered(
      reason === undefined || reason.reason === "Silent" ? "MayHaveHappened" : "DidNotHappen",
      reason
    )
  })
  const first = Effect.timeoutOrElse(next(none), { duration: requestTimeout, orElse: () => late })
  return Stream.unfold(none, (last) => last === none ? first : next(last))
}

/**
 * The changes of a service after a place. If the member that the client asks is gone, the client goes on with another
 * one.
 */
export const changes = (
  { poll, readChange, service }: Options,
  after: Place | undefined
): Stream.Stream<Change, NotLeader> =>
  stream(
    after,
    Effect.fnUntraced(function*(from) {
      let at = from
      for (;;) {
        const news = yield* poll({ tell: service, ...(at !== undefined && { after: at }), wait })
        const { changes = [] } = news
        at = news.at ?? at
        if (changes.length > 0) return { changes: changes.map(readChange), at }
      }
    })
  )
