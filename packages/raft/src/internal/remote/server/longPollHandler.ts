/** Holds the requests of clients that want to be told, until there is something new. */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Latch from "effect/Latch"
import * as Option from "effect/Option"
import type { Index } from "../../../engine/data/LogPosition.ts"
import type { Place } from "../../commands/changes/changeBuffer.ts"
import type { ChangeNotifier } from "../../commands/changes/changeNotifier.ts"
import type { RequestError } from "../../driver/requests/requestErrors.ts"
import * as ChangeStream from "../../service/watch/changeStream.ts"
import type { Last, WatchScheduler } from "../../service/watch/watchScheduler.ts"
import {
  type AwaitAny,
  type AwaitChanges,
  type Response,
  type RunQueries,
  shortWait
} from "../protocol/clientMessages.ts"
import { queryOf, refusalOf, type ServedService } from "./queryHandler.ts"
import { fitting } from "./responseLimits.ts"
import type { SentResults } from "./sentResults.ts"

export interface Options {
  readonly feed: ChangeNotifier
  /** Ends the requests of each poll that are open. */
  readonly polls: Map<string, () => void>
  readonly told: SentResults
  readonly applied: () => Index
  readonly watches: WatchScheduler
  readonly services: ReadonlyMap<string, ServedService>
}

type ResponseBody = Omit<Response, "seen" | "leader">

/** How long a request of a poll that this member refuses stays open, in milliseconds. */
const pause = 50

/** How long a response waits for more news, in milliseconds. So it tells all that one command has changed. */
const gathering = 1

const refuse = (pause?: number): ResponseBody => ({ not: "now", ...(pause !== undefined && { pause }) })

/** Waits until a query has another answer than the one that the client has: the one whose hash is `unlike`. */
export const another = Effect.fnUntraced(function*(
  options: Options,
  request: RunQueries,
  limit: number
): Effect.fn.Return<ResponseBody> {
  const { told, watches } = options
  const { consistency, maxAge, see, seen, unlike } = request
  const found = yield* Effect.exit(Effect.sync(() => queryOf(options.services, see)))
  if (Exit.isFailure(found)) return refusalOf(found.cause)
  const { encode, query } = found.value
  if (seen > options.applied() && consistency === "stale") return refuse(50)
  const next = (last: Last): Effect.Effect<Encoded | undefined, RequestError> => {
    const answer = encodeOnce(last, encode)
    if (answer.hash !== unlike && !told.has(query, last.revision, unlike)) {
      told.add(query, last.revision, answer.hash)
      return Effect.succeed(answer)
    }
    return limit <= shortWait ? Effect.undefined : Effect.flatMap(watches.next(query, last), next)
  }
  const first = Effect.flatMap(watches.first(query, { consistency, maxAge }), next)
  const exit = yield* Effect.exit(Effect.timeoutOption(first, limit))
  if (Exit.isFailure(exit)) return refusalOf(exit.cause)
  const answer = Option.getOrUndefined(exit.value)
  return answer === undefined ? { outcomes: [{ open: true }] } : { outcomes: [{ ok: answer.ok }], hash: answer.hash }
})

/** Waits for changes of a service. */
export const changes = Effect.fnUntraced(function*(
  { services }: Options,
  { after, tell }: AwaitChanges,
  limit: number
): Effect.fn.Return<ResponseBody> {
  const service = services.get(tell)
  const source = service?.described.changes
  // Another member may run a later release.
  if (source === undefined) return refuse(1000)
  let at = after
  const passed = (place: Place) => void (at = place)
  const hold = limit <= shortWait ? 0 : limit
  const exit = yield* Effect.exit(Effect.timeoutOption(ChangeStream.next(source, after, passed), hold))
  if (Exit.isFailure(exit)) return refuse()
  const page = Option.getOrElse(exit.value, () => ({ changes: [], at }))
  const changes = page.changes.map((change) => {
    if (change._tag !== "Applied") return change
    const operation = service?.commands.get(change.tag)
    const [payload, reply] = [operation?.payload.encode(change.payload), operation?.success.encode(change.reply)]
    return { ...change, payload, reply }
  })
  return { changes, ...(page.at !== undefined && { at: page.at }) }
})

/** Also without any change the client learns how far this member has looked. It goes on from there. */
const isNews = ({ changes, outcomes = [] }: ResponseBody): boolean =>
  changes !== undefined || outcomes.some((outcome) => !("open" in outcome))

/** Waits until one of several requests has something new. */
export const any = Effect.fnUntraced(function*(
  options: Options,
  { any: requests, poll }: AwaitAny,
  limit: number
): Effect.fn.Return<ResponseBody> {
  const { polls } = options
  const answers: Array<readonly [place: number, answer: ResponseBody]> = []
  const news = Latch.makeUnsafe()
  const isShort = limit <= shortWait
  const wait = Effect.fnUntraced(function*(request: RunQueries | AwaitChanges, place: number) {
    const answer = yield* "tell" in request ? changes(options, request, limit) : another(options, request, limit)
    // The others still get their news before the client asks another member.
    if (answer.not !== undefined) yield* Effect.sleep(answer.pause ?? pause)
    if (answer.not === undefined && !isNews(answer)) return
    answers.push([place, answer])
    // A client that does not wait hears of all requests at once.
    if (!isShort) news.openUnsafe()
  })
  const end = () => void news.openUnsafe()
  polls.get(poll)?.()
  polls.set(poll, end)
  const first = Effect.andThen(news.await, Effect.sleep(gathering))
  yield* Effect.raceFirst(Effect.forEach(requests, wait, { concurrency: "unbounded", discard: true }), first).pipe(
    Effect.ensuring(Effect.sync(() => polls.get(poll) === end && polls.delete(poll)))
  )
  const refusal = answers.find(([, { not }]) => not !== undefined)?.[1].not
  // What does not fit is still news when the client asks again.
  const told = fitting(answers.filter(([, { not }]) => not === undefined))
  return { any: told, ...(refusal !== undefined && { not: refusal }) }
})

/** The answer of a query, as JSON. */
interface Encoded {
  readonly ok: unknown
  readonly hash: string
}

type Encode = (answer: unknown) => unknown

/** What each query has answered. Many clients may watch the same one. */
const encoded = new WeakMap<Encode, WeakMap<object, Encoded>>()

const encodeOnce = ({ answer }: Last, encode: Encode): Encoded => {
  if (typeof answer !== "object" || answer === null) return withHash(encode(answer))
  const known = encoded.get(encode) ?? new WeakMap<object, Encoded>()
  // Quicker: the next client need not wait until the answer is encoded again.
  encoded.set(encode, known)
  const found = known.get(answer) ?? withHash(encode(answer))
  // Quicker: for the same reason.
  known.set(answer, found)
  return found
}

/** Two different answers are very unlikely to share their hash. */
const withHash = (ok: unknown): Encoded => {
  const text = JSON.stringify(ok) ?? ""
  let [low, high] = [0x811c9dc5, 0x1000193]
  for (let place = 0; place < text.length; place++) {
    const code = text.charCodeAt(place)
    low = Math.imul(low ^ code, 0x01000193)
    high = Math.imul(high ^ (code + low), 0x85ebca6b)
  }
  return { ok, hash: `${text.length.toString(36)}-${(low >>> 0).toString(36)}-${(high >>> 0).toString(36)}` }
}
