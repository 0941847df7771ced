/** The streams of a remote client: query watches and service changes. */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import { Busy, type NotLeader, type Unknown } from "../../../RaftError.ts"
import * as Millis from "../../../shared/Millis.ts"
import * as Monotonic from "../../../shared/Monotonic.ts"
import type { Place } from "../../commands/changes/changeBuffer.ts"
import { type Change, stream } from "../../service/watch/changeStream.ts"
import type { Watched } from "../../service/watch/watchStream.ts"
import { type Change as EncodedChange, normalize, type Outcome, type RunQueries } from "../protocol/clientMessages.ts"
import type { Operation } from "../protocol/payloadCodecs.ts"
import type { Failover } from "./failover.ts"
import { type Delivery, type Request, wait } from "./http/longPoll.ts"
import * as PendingCalls from "./pendingCalls.ts"
import type * as QueryQueue from "./queryQueue.ts"
import * as ReplyDecoder from "./replyDecoder.ts"
import { RetryPolicy } from "./retryPolicy.ts"

type RequestError = NotLeader | Busy | Unknown

export interface Options {
  readonly poll: (request: Request) => Effect.Effect<Delivery, NotLeader>
  /** Sends a query in its own request, outside the long poll. */
  readonly query: Effect.Success<ReturnType<typeof QueryQueue.make>>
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
  /** The value as a JSON string, if the watch has a `maxAge`. */
  readonly json: string | undefined
  /** The member's hash of the result. Empty if the result did not come from the long poll. */
  readonly hash: string
}

const none: Last = { value: undefined, json: undefined, hash: "" }

/** Queries have no declared errors, so anything they throw is a defect. */
const valueOf = (outcome: Outcome) => Effect.orDie(ReplyDecoder.resultOf(outcome))

/** The minimum interval between the staleness checks of a watch with `maxAge`, in milliseconds. */
const minCheckInterval = 1000

/** Runs a watched query as a stale read, and returns its encoded result. */
const readStale = ({ failover, query, requestOf }: Options, watched: Watched, read: PendingCalls.Read) =>
  Effect.callback<unknown, unknown>((resume) => {
    const { see, ...rest } = requestOf(watched)
    // Decode the result here too, so that the client tries another member after a schema mismatch.
    return query(see, { ...rest, consistency: "stale" }, resume, (outcome) => {
      read(outcome)
      return outcome
    })
  }).pipe(
    // The client's own queue may be full, which says nothing about the cluster.
    Effect.retry({
      while: (error) => error instanceof Busy && error.kind === "Overloaded",
      schedule: Schedule.spaced(minCheckInterval)
    }),
    Effect.catch((error): Effect.Effect<never, RequestError> =>
      error instanceof Busy ? Effect.fail(error) : PendingCalls.noReplyError("DidNotHappen", failover.unreachable())
    )
  )

/** Fetches the results of a watched query through the long poll. */
const resultPoller = (
  { failover, poll, requestOf, requestTimeout }: Options,
  watched: Watched,
  read: PendingCalls.Read
) => {
  /** The reason for the last version mismatch with a member. It is reported if the first result times out. */
  let unsupportedReason: string | undefined
  /**
   * Waits for a result whose hash is not `lastHash`. Fails once the members have been unable to serve the query for
   * `requestTimeout`.
   */
  const fetch = Effect.fnUntraced(function*(lastHash: string) {
    const request = { ...requestOf(watched), wait }
    const attempts = new RetryPolicy()
    let unsupportedSince: number | undefined
    while (true) {
      // After a mismatch, request the current result. Otherwise a compatible member would not respond until a change.
      const unlike = unsupportedSince === undefined ? lastHash : none.hash
      const { excludeMember, hash = "", outcomes: [outcome] = [] } = yield* poll({ ...request, unlike })
      if (outcome === undefined || "open" in outcome) continue
      const found = ReplyDecoder.readWith(read, normalize(outcome))
      unsupportedReason = "absent" in found ? found.absent : undefined
      if ("absent" in found) {
        excludeMember?.()
        attempts.failed({})
        const now = yield* Monotonic.now
        unsupportedSince ??= now
        if (attempts.haveFailed(2 * failover.size()) && now - unsupportedSince >= requestTimeout) {
          return yield* Effect.fail(ReplyDecoder.busyFor(found.absent))
        }
        yield* attempts.backOff(failover.size(), requestTimeout)
        continue
      }
      unsupportedSince = undefined
      attempts.succeeded()
      if (hash !== none.hash && hash === lastHash) continue
      const json = "ok" in outcome && request.maxAge !== undefined ? JSON.stringify(outcome.ok) : undefined
      const result: Last = { value: yield* valueOf(found), json, hash }
      return result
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
  const first = Effect.timeoutOrElse(fetch(none.hash), { duration: requestTimeout, orElse: () => onTimeout })
  return { fetch, first }
}

/**
 * The results of a watched query. Fetching the first result can fail like the query itself. After that the client
 * polls, failing over if necessary, until the result changes.
 */
export const results = (options: Options, watched: Watched): Stream.Stream<unknown, RequestError> => {
  const operation = options.operationOf(watched.tag)
  const read = operation === undefined ? (outcome: Outcome) => outcome : ReplyDecoder.decoder(operation)
  const { fetch, first } = resultPoller(options, watched, read)
  /** Waits for a result from the long poll that differs from `last`. */
  const polled = (last: Last): Effect.Effect<Last, NotLeader | Busy> =>
    Effect.flatMap(
      fetch(last.hash),
      (result) => last.hash === "" && result.json === last.json ? polled(result) : Effect.succeed(result)
    )
  /**
   * Waits for a result from a periodic stale read that differs from `last`, and fails when such a read fails. A long
   * poll cannot detect an outage, because it is also silent on an idle cluster.
   */
  const checked = Effect.fnUntraced(function*(last: Last, maxAge: number) {
    while (true) {
      const ok = yield* Effect.delay(readStale(options, watched, read), Math.max(maxAge, minCheckInterval))
      const json = JSON.stringify(ok)
      if (json === last.json) continue
      const result: Last = { value: yield* valueOf(read({ ok })), json, hash: "" }
      return result
    }
  })
  const next = (last: Last) => {
    if (last === none) return first
    const maxAge = Millis.ofMaxAge(watched.options?.maxAge)
    return Number.isFinite(maxAge) ? Effect.raceFirst(polled(last), checked(last, maxAge)) : fetch(last.hash)
  }
  return Stream.unfold(none, (last) => Effect.map(next(last), (result) => [result.value, result] as const))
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
