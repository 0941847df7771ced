/** Sends a remote client's requests over HTTP, with retries and failover between members. */
import { NotLeader, Unknown, Unreachable } from "effect-raft/RaftError"
import type { HttpClientOptions } from "effect-raft/Replicated"
import * as HttpFailure from "effect-raft/shared/HttpFailure"
import * as Monotonic from "effect-raft/shared/Monotonic"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import { tooLarge } from "../client/errors.ts"
import type { ResultSet, Step } from "../protocol/statement.ts"
import { maxRequestBytes, requestCodec, type RequestHead, responseCodec, type ResponseHead } from "./messages.ts"

/** A member's response. `member` is its URL. */
export interface MemberResponse {
  readonly head: ResponseHead
  readonly items: ReadonlyArray<ResultSet>
  readonly member: string
}

export interface Failover {
  /** Sends a request to `member`, or to any member. Requests that are safe to repeat are retried until the timeout. */
  readonly send: (head: RequestHead, steps: ReadonlyArray<Step>, member?: string) => Effect.Effect<MemberResponse>
}

/** A request that got no valid response. */
interface SendFailure extends HttpFailure.HttpFailure {
  readonly isDenied?: boolean
}

/** The initial and maximum backoff, in milliseconds. No retry starts with less than the initial backoff remaining. */
const backoff = { first: 20, max: 500 }

const defaultTimeout = 5000

type Headers = Readonly<Record<string, string>>

const post = (url: string, headers: Headers, body: Uint8Array<ArrayBuffer>): Effect.Effect<Uint8Array | SendFailure> =>
  Effect.match(
    Effect.tryPromise({
      try: async (signal): Promise<Uint8Array | SendFailure> => {
        const all = { ...headers, "content-type": "application/octet-stream" }
        const response = await fetch(url, { method: "POST", headers: all, body, signal })
        if (response.ok) return new Uint8Array(await response.arrayBuffer())
        await response.body?.cancel()
        const { redirected, status } = response
        return { ...HttpFailure.ofStatus(status, redirected), isDenied: HttpFailure.isDenial(status) }
      },
      catch: HttpFailure.ofError
    }),
    { onSuccess: (bytes) => bytes, onFailure: (failure): SendFailure => failure }
  )

const timedOut: SendFailure = { reason: "Silent", detail: "it did not respond in time", isCertain: false }

const read = (member: string, bytes: Uint8Array): MemberResponse | SendFailure => {
  try {
    return { ...responseCodec.decode(bytes), member }
  } catch {
    return { reason: "Version", detail: "the response is not from a compatible member", isCertain: false }
  }
}

/** Builds the error response for a request that got no valid response. */
const failed = (member: string, { detail, isCertain, reason }: SendFailure, isCommand: boolean): MemberResponse => {
  const unreachable = new Unreachable({ node: member, reason, detail })
  const error = isCommand && !isCertain
    ? new Unknown({ position: undefined, unreachable })
    : new NotLeader({ leader: undefined, unreachable })
  return { head: { _tag: "Failed", error }, items: [], member }
}

/** The minimum delay before a retry, or undefined if the response is final. */
const retryDelay = ({ head }: MemberResponse, isCommand: boolean): number | undefined => {
  if (head._tag !== "Failed") return undefined
  if (head.error._tag === "Busy") return head.error.retryAfter
  return head.error._tag === "NotLeader" || !isCommand ? 0 : undefined
}

export const make = ({ headers = {}, requestTimeout = defaultTimeout, urls }: HttpClientOptions): Failover => {
  let current = 0
  const attempt = (member: string, body: Uint8Array<ArrayBuffer>, timeout: number) => {
    const once = Effect.isEffect(headers)
      ? Effect.flatMap(headers, (own) => post(member, own, body))
      : post(member, headers, body)
    // After a denial, evaluate the headers again: the credentials may have expired.
    const twice = Effect.flatMap(
      once,
      (result) =>
        Effect.isEffect(headers) && "isDenied" in result && result.isDenied === true ? once : Effect.succeed(result)
    )
    return Effect.timeoutOrElse(twice, { duration: timeout, orElse: () => Effect.succeed(timedOut) })
  }

  const send = Effect.fnUntraced(function*(head: RequestHead, steps: ReadonlyArray<Step>, only?: string) {
    const body = requestCodec.encode(head, steps)
    if (body.length > maxRequestBytes) {
      const { rejection } = tooLarge(`the request exceeds the maximum of ${maxRequestBytes} bytes`)
      return { head: { _tag: "Done" as const, refusal: rejection }, items: [], member: only ?? "" }
    }
    const isCommand = head._tag === "Commit"
    const end = (yield* Monotonic.now) + requestTimeout
    let denials = 0
    for (let failures = 0;; failures++) {
      const at = current
      const member = only ?? urls[at % urls.length] ?? "the cluster"
      const left = end - (yield* Monotonic.now)
      // Leave time to fail over if this member does not respond.
      const timeout = isCommand || only !== undefined || urls.length === 1 ? left : left / 2
      const bytes = yield* attempt(member, body, timeout)
      const result = bytes instanceof Uint8Array ? read(member, bytes) : bytes
      const response = "head" in result ? result : failed(member, result, isCommand)
      const minDelay = retryDelay(response, isCommand)
      if (minDelay === undefined) return response
      // Another fiber may have failed over already.
      if (only === undefined && current === at) current++
      if ("isDenied" in result && result.isDenied === true) denials++
      const delay = Math.min(backoff.max, backoff.first * 2 ** Math.floor(failures / urls.length))
      const wait = Math.max(minDelay, delay * (0.5 + (yield* Random.next)))
      if (denials >= urls.length || (yield* Monotonic.now) + wait + backoff.first > end) return response
      yield* Effect.sleep(wait)
    }
  })
  return { send }
}
