/** Endpoints that reach members over HTTP. */
import * as Effect from "effect/Effect"
import * as HttpFailure from "../../../../shared/HttpFailure.ts"
import * as Platform from "../../../../shared/Platform.ts"
import type { Deadlines } from "../../../primitives/deadlines.ts"
import { readResponse } from "../../protocol/clientMessages.ts"
import { type Attempt, cancelled, type Endpoints, type Failure, failureOf } from "../failover.ts"
import * as CorsFallback from "./corsFallback.ts"

type Headers = Readonly<Record<string, string>>

interface Reply {
  readonly status: number
  readonly redirected: boolean
  readonly headers: { readonly get: (name: string) => string | null }
  readonly text: () => Promise<string>
}

/** The subset of the web API that this file uses, available in browsers and Node. */
declare const AbortController: new () => { readonly signal: unknown; readonly abort: () => void }
declare const fetch: (url: string, options: {
  readonly method: "POST"
  readonly headers: Headers
  readonly body: string
  readonly signal: unknown
}) => Promise<Reply>

/** Statuses that every server would return, because they depend only on the client's identity or the request size. */
const commonRejections = [401, 403, 413, 414, 431]

/** Parses `Retry-After`, which is a number of seconds or a date, into milliseconds. */
const retryAfterOf = ({ headers }: Reply): number | undefined => {
  const text = headers.get("retry-after") ?? ""
  const millis = /^\s*\d+\s*$/.test(text)
    ? 1000 * Number(text)
    // Both dates come from the server, so the local clock does not matter.
    : Date.parse(text) - Date.parse(headers.get("date") ?? "")
  return millis > 0 ? millis : undefined
}

const rejectionOf = (url: string, reply: Reply): Failure => {
  const { redirected, status } = reply
  const pause = retryAfterOf(reply)
  const { detail, isCertain, reason } = HttpFailure.ofStatus(status, redirected)
  return {
    ...failureOf(url, reason, detail, isCertain),
    isRejection: !commonRejections.includes(status),
    isTooLarge: status === 413,
    isDenied: HttpFailure.isDenial(status),
    ...(pause !== undefined && { pause })
  }
}

const networkFailure = (url: string, error: unknown): Failure => {
  const { detail, isCertain, reason } = HttpFailure.ofError(error)
  return failureOf(url, reason, detail, isCertain)
}

const timedOut = (url: string, detail: string): Failure => ({
  ...failureOf(url, "Silent", detail, false),
  isTimeout: true
})

const misreadKey = "this browser's JSON.parse may misread an escaped key in the response. Update the browser"

const ifReadable = (url: string, text: string): string | Failure =>
  Platform.mayMisread(text) ? failureOf(url, "Version", misreadKey, false) : text

/**
 * Marks a result as uncertain, because a member may already have applied the request's commands. This affects failures
 * and "session expired" responses, which could otherwise mean that nothing was applied.
 */
const inDoubt = (url: string, result: string | Failure): string | Failure => {
  if (typeof result !== "string") return { ...result, isCertain: false }
  if (readResponse(result)?.not !== "session") return result
  return failureOf(url, "Refused", "the session expired before the request was resent", false)
}

/**
 * Creates the endpoints. If `headers` is an effect, it is evaluated for each request, and once more if the server
 * denies access.
 */
export const make = (
  urls: ReadonlyArray<string>,
  headers: Headers | Effect.Effect<Headers>,
  deadlines: Deadlines
): Endpoints => {
  const cors = CorsFallback.make()
  const post = (
    url: string,
    body: string,
    own: Headers,
    { limit, maySend, onSend, timeout }: Attempt
  ): Effect.Effect<string | Failure> =>
    Effect.callback((resume) => {
      if (maySend?.() === false) return resume(Effect.succeed(cancelled(url)))
      const controller = new AbortController()
      // Whether a failed copy of the request may have arrived. The CORS fallback may send two copies, but returns only
      // one result.
      let hasUncertainCopy = false
      const receive = async (): Promise<string | Failure> => {
        const reply = await cors.request(url, (type) => {
          const all = { "content-type": type, ...own }
          const sent = fetch(url, { method: "POST", headers: all, body, signal: controller.signal })
          sent.catch((error) => void (hasUncertainCopy ||= !HttpFailure.ofError(error).isCertain))
          return sent
        })
        // Cancel the header timeout before reading the body, because a large body may take longer to transfer.
        deadlines.cancel(onHeadersTimeout)
        if (reply.status > 299) return rejectionOf(url, reply)
        return await reply.text().then(
          (text) => ifReadable(url, text),
          (error) => inDoubt(url, networkFailure(url, error))
        )
      }
      const cancelTimers = () => {
        deadlines.cancel(onHeadersTimeout)
        deadlines.cancel(onBodyTimeout)
      }
      const settle = (result: string | Failure) => {
        cancelTimers()
        // Aborts the request, or the response that this client will not read.
        if (typeof result !== "string") controller.abort()
        resume(Effect.succeed(hasUncertainCopy ? inDoubt(url, result) : result))
      }
      const onHeadersTimeout = () => settle(timedOut(url, "it did not respond in time"))
      const onBodyTimeout = () => settle(timedOut(url, "its response did not arrive in time"))
      deadlines.after(limit, onHeadersTimeout)
      deadlines.after(timeout, onBodyTimeout)
      onSend()
      receive().then(settle, (error) => settle(networkFailure(url, error)))
      return Effect.sync(() => {
        cancelTimers()
        controller.abort()
      })
    })
  const request: Endpoints["request"] = (url, body, attempt) => {
    if (!Effect.isEffect(headers)) return post(url, body, headers, attempt)
    const once = Effect.flatMap(headers, (own) => post(url, body, own, attempt))
    return Effect.timeoutOrElse(
      Effect.flatMap(once, (first) => {
        if (typeof first === "string" || first.isDenied !== true) return Effect.succeed(first)
        return first.isCertain ? once : Effect.map(once, (second) => inDoubt(url, second))
      }),
      {
        duration: attempt.timeout,
        orElse: () => Effect.succeed(timedOut(url, "its response did not arrive in time"))
      }
    )
  }
  return { members: () => urls, request, hasProxies: true }
}
