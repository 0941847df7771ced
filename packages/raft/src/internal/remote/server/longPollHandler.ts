/** Holds the long polls of remote clients until there is an update. */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Latch from "effect/Latch"
import * as Option from "effect/Option"
import type { Index } from "../../../engine/data/LogPosition.ts"
import type { Place } from "../../commands/changes/changeBuffer.ts"
import type { ChangeNotifier } from "../../commands/changes/changeNotifier.ts"
import type { RequestError } from "../../driver/requests/requestErrors.ts"
import * as ChangeStream from "../../service/watch/changeStream.ts"
import type { VersionedResult, WatchScheduler } from "../../service/watch/watchScheduler.ts"
import {
  type AwaitAny,
  type AwaitChanges,
  readWait,
  type Response,
  type RunQueries,
  shortWait
} from "../protocol/clientMessages.ts"
import { hashOf } from "../protocol/resultHash.ts"
import { queryOf, rejectionOf, type ServedService } from "./queryHandler.ts"
import { fittingUpdates } from "./responseLimits.ts"
import type { SentResults } from "./sentResults.ts"

export interface Options {
  readonly feed: ChangeNotifier
  /** For each poll ID, the function that ends its open request. */
  readonly polls: Map<string, () => void>
  readonly sent: SentResults
  readonly applied: () => Index
  readonly watches: WatchScheduler
  readonly services: ReadonlyMap<string, ServedService>
}

type ResponseBody = Omit<Response, "seen" | "leader">

/** How long a poll stays open after one of its requests is rejected, in milliseconds. */
const rejectDelay = 50

/** How long a response waits for further updates, in milliseconds. One command may update several streams. */
const coalesceDelay = 1

const reject = (pause?: number): ResponseBody => ({ not: "now", ...(pause !== undefined && { pause }) })

/**
 * Waits until a query's result differs from the client's current result, whose hash is `unlike`. Runs `onRead` once it
 * has read the current result.
 */
export const nextResult = Effect.fnUntraced(function*(
  options: Options,
  request: RunQueries,
  limit: number,
  onRead: Effect.Effect<void> = Effect.void
): Effect.fn.Return<ResponseBody> {
  const { sent, watches } = options
  const { consistency, maxAge, see, seen, unlike } = request
  const found = yield* Effect.exit(Effect.sync(() => ({ ...queryOf(options.services, see), key: JSON.stringify(see) })))
  if (Exit.isFailure(found)) return rejectionOf(found.cause)
  const { encode, key } = found.value
  const query = { ...found.value.query, key }
  if (seen > options.applied() && consistency === "stale") return reject(50)
  const next = (last: VersionedResult): Effect.Effect<Encoded | undefined, RequestError> => {
    const result = encodeOnce(last, encode)
    if (result.hash !== unlike && !sent.has(query, last.revision, unlike)) {
      sent.add(query, last.revision, result.hash)
      return Effect.succeed(result)
    }
    return limit <= shortWait ? Effect.undefined : Effect.flatMap(watches.next(query, last), next)
  }
  let isRead = false
  const first = Effect.flatMap(watches.first(query, { consistency, maxAge }), (current) => {
    isRead = true
    return Effect.andThen(onRead, () => next(current))
  })
  const exit = yield* Effect.exit(Effect.timeoutOption(first, limit <= shortWait ? readWait : limit))
  if (Exit.isFailure(exit)) return rejectionOf(exit.cause)
  // This member may be unable to reach the leader. The client must not mistake that for an unchanged result.
  if (!isRead) return reject(0)
  const result = Option.getOrUndefined(exit.value)
  return result === undefined ? { outcomes: [{ open: true }] } : { outcomes: [{ ok: result.ok }], hash: result.hash }
})

/** A change that cannot be encoded is reported as `Missed`, so that the client can continue after it. */
const encodeChange = (service: ServedService | undefined, change: ChangeStream.Change): ChangeStream.Change => {
  if (change._tag !== "Applied") return change
  const operation = service?.commands.get(change.tag)
  try {
    return {
      ...change,
      payload: operation?.payload.encode(change.payload),
      reply: operation?.success.encode(change.reply)
    }
  } catch {
    return { _tag: "Missed", at: change.at }
  }
}

/** Waits for changes of a service. */
export const changes = Effect.fnUntraced(function*(
  { services }: Options,
  { after, tell }: AwaitChanges,
  limit: number
): Effect.fn.Return<ResponseBody> {
  const service = services.get(tell)
  const source = service?.described.changes
  // If this member lacks the service or may have diverged, send the client to another member.
  if (source === undefined || source.feed.isWithheld) return reject(1000)
  let at = after
  const onProgress = (position: Place) => void (at = position)
  const hold = limit <= shortWait ? 0 : limit
  const exit = yield* Effect.exit(Effect.timeoutOption(ChangeStream.next(source, after, onProgress), hold))
  if (Exit.isFailure(exit)) return reject()
  const page = Option.getOrElse(exit.value, () => ({ changes: [], at }))
  const changes = page.changes.map((change) => encodeChange(service, change))
  return { changes, ...(page.at !== undefined && { at: page.at }) }
})

/** Even an empty page is an update: it reports how far this member has scanned, and the client resumes from there. */
const isUpdate = ({ changes, outcomes = [] }: ResponseBody): boolean =>
  changes !== undefined || outcomes.some((outcome) => !("open" in outcome))

/**
 * Waits until any of several requests has an update, and until each query has been read once. A linearizable read takes
 * a round trip, so a busy stream would otherwise end every poll before that read completes.
 */
export const any = Effect.fnUntraced(function*(
  options: Options,
  { any: requests, poll }: AwaitAny,
  limit: number
): Effect.fn.Return<ResponseBody> {
  const { polls } = options
  const results: Array<readonly [index: number, result: ResponseBody]> = []
  const updated = Latch.makeUnsafe()
  const isShort = limit <= shortWait
  const unread = new Set(requests.keys())
  const allRead = Latch.makeUnsafe()
  const wait = Effect.fnUntraced(function*(request: RunQueries | AwaitChanges, index: number) {
    const onRead = Effect.sync(() => void (unread.delete(index) && unread.size === 0 && allRead.openUnsafe()))
    const result = yield* "tell" in request
      ? Effect.andThen(onRead, changes(options, request, limit))
      : Effect.tap(nextResult(options, request, limit, onRead), onRead)
    if (result.not === undefined && !isUpdate(result)) return
    // Delay a rejection, so that the poll's other requests can get their updates before the client fails over. Record
    // `leader` first, because a busy stream would otherwise hide it, and the client would never move to the leader.
    if (result.not === "leader") results.push([index, result])
    if (result.not !== undefined) yield* Effect.sleep(Math.min(limit, result.pause ?? rejectDelay))
    if (result.not !== "leader") results.push([index, result])
    // Only a long poll ends at its first update. A short poll returns the updates of all requests together.
    if (!isShort) updated.openUnsafe()
  })
  const end = () => {
    updated.openUnsafe()
    allRead.openUnsafe()
  }
  polls.get(poll)?.()
  polls.set(poll, end)
  const first = updated.await.pipe(
    Effect.andThen(allRead.await),
    Effect.andThen(Effect.sleep(coalesceDelay))
  )
  yield* Effect.raceFirst(Effect.forEach(requests, wait, { concurrency: "unbounded", discard: true }), first).pipe(
    Effect.ensuring(Effect.sync(() => polls.get(poll) === end && polls.delete(poll)))
  )
  const rejection = results.find(([, { not }]) => not !== undefined)?.[1].not
  // Updates that do not fit are delivered on the next poll. Clients list the longest-waiting stream first.
  const sent = fittingUpdates(
    results.filter(([, { not }]) => not === undefined).toSorted(([one], [other]) => one - other)
  )
  return { any: sent, ...(rejection !== undefined && { not: rejection }) }
})

/** A query result as JSON. */
interface Encoded {
  readonly ok: unknown
  readonly hash: string
}

type Encode = (result: unknown) => unknown

/** Cached encodings of each query's results, because many clients may watch the same query. */
const encoded = new WeakMap<Encode, WeakMap<object, Encoded>>()

const encodeOnce = ({ value: result }: VersionedResult, encode: Encode): Encoded => {
  if (typeof result !== "object" || result === null) return withHash(encode(result))
  const known = encoded.get(encode) ?? new WeakMap<object, Encoded>()
  // Optimization: keep one cache of encoded results per encoder.
  encoded.set(encode, known)
  const found = known.get(result) ?? withHash(encode(result))
  // Optimization: the next client reuses this encoding.
  known.set(result, found)
  return found
}

const withHash = (ok: unknown): Encoded => ({ ok, hash: hashOf(ok) })
