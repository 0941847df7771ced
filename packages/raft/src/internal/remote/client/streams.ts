/** The streams of a remote client: query watches and service changes. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { Busy, NotLeader, Unknown } from "../../../RaftError.ts"
import type { Place } from "../../commands/changes/changeBuffer.ts"
import { type Change, stream } from "../../service/watch/changeStream.ts"
import type { Watched } from "../../service/watch/watchStream.ts"
import {
  type Change as EncodedChange,
  normalize,
  type Outcome,
  type RunQueries,
  type Update
} from "../protocol/clientMessages.ts"
import type { Operation } from "../protocol/payloadCodecs.ts"
import type { Failover } from "./failover.ts"
import { type Request, wait } from "./http/longPoll.ts"
import * as PendingCalls from "./pendingCalls.ts"
import * as ReplyDecoder from "./replyDecoder.ts"
import { RetryPolicy } from "./retryPolicy.ts"

type RequestError = NotLeader | Busy | Unknown

export interface Options {
  readonly poll: (request: Request) => Effect.Effect<Update, NotLeader>
  readonly failover: Failover
  /** The timeout for the first result, in milliseconds. */
  readonly requestTimeout: number
  readonly requestOf: (watched: Watched) => Omit<RunQueries, "seen" | "wait" | "speaks">
  readonly operationOf: (tag: string) => Operation | undefined
  readonly service: string
  readonly readChange: (change: EncodedChange) => Change
}

interface Last {
  readonly value: unknown
  readonly hash: string
}

const none: Last = { value: undefined, hash: "" }

/**
 * The results of a watched query. Fetching the first result can fail like the query itself. After that the client
 * polls, failing over if necessary, until the result changes.
 */
export const results = (options: Options, watched: Watched): Stream.Stream<unknown, RequestError> => {
  const { failover, operationOf, poll, requestOf, requestTimeout } = options
  const operation = operationOf(watched.tag)
  const read = operation === undefined ? (outcome: Outcome) => outcome : ReplyDecoder.decoder(operation)
  /** The reason for the last version mismatch with a member. It is reported if the first result times out. */
  let unsupportedReason: string | undefined
  const next = Effect.fnUntraced(function*(last: Last) {
    const request = requestOf(watched)
    const attempts = new RetryPolicy()
    while (true) {
      const update = yield* poll({ ...request, unlike: last.hash, wait })
      const { hash = "", outcomes: [outcome] = [] } = update
      if (outcome === undefined || "open" in outcome) continue
      const found = ReplyDecoder.readWith(read, normalize(outcome))
      if ("absent" in found) {
        unsupportedReason = found.absent
        attempts.failed({})
        yield* attempts.backOff(failover.size(), Number.POSITIVE_INFINITY)
        continue
      }
      // Queries have no declared errors, so anything they throw is a defect.
      const value = yield* Effect.orDie(ReplyDecoder.resultOf(found))
      const now: Last = { value, hash }
      return [value, now] as const
    }
  })
  const onTimeout = Effect.suspend((): Effect.Effect<never, RequestError> => {
    if (unsupportedReason !== undefined) return Effect.fail(ReplyDecoder.busyFor(unsupportedReason))
    const reason = failover.unreachable()
    return PendingCalls.noReplyError(
      reason === undefined || reason.reason === "Silent" ? "MayHaveHappened" : "DidNotHappen",
      reason
    )
  })
  const first = Effect.timeoutOrElse(next(none), { duration: requestTimeout, orElse: () => onTimeout })
  return Stream.unfold(none, (last) => last === none ? first : next(last))
}

/** The changes of a service after a position. The stream fails over to another member if the current one is lost. */
export const changes = (
  { poll, readChange, service }: Options,
  after: Place | undefined
): Stream.Stream<Change, NotLeader> =>
  stream(
    after,
    Effect.fnUntraced(function*(from) {
      let at = from
      for (;;) {
        const update = yield* poll({ tell: service, ...(at !== undefined && { after: at }), wait })
        const { changes = [] } = update
        at = update.at ?? at
        if (changes.length > 0) return { changes: changes.map(readChange), at }
      }
    })
  )
