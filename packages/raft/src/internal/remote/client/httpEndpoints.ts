/** Members that answer over HTTP. */
import * as Effect from "effect/Effect"
import * as HttpFailure from "../../../shared/HttpFailure.ts"
import type { Deadlines } from "../../primitives/deadlines.ts"
import * as CorsFallback from "./corsFallback.ts"
import { type Attempt, type Endpoints, type Failure, failureOf, withdrawn } from "./failover.ts"

type Headers = Readonly<Record<string, string>>

interface Reply {
  readonly status: number
  readonly redirected: boolean
  readonly headers: { readonly get: (name: string) => string | null }
  readonly text: () => Promise<string>
}

/** What this file uses of the web's interfaces, which browsers and Node have. */
declare const AbortController: new () => { readonly signal: unknown; readonly abort: () => void }
declare const fetch: (url: string, options: {
  readonly method: "POST"
  readonly headers: Headers
  readonly body: string
  readonly signal: unknown
}) => Promise<Reply>

/** All servers refuse these alike: who asks, and the size of the request. */
const commonRefusals = [401, 403, 413, 414, 431]

/** How long the server wants to be left alone, in milliseconds. It says so in seconds, or by a date. */
const pauseOf = ({ headers }: Reply): number | undefined => {
  const text = headers.get("retry-after") ?? ""
  const millis = /^\s*\d+\s*$/.test(text)
    ? 1000 * Number(text)
    // Both dates are the server's, so the clock of this machine does not matter.
    : Date.parse(text) - Date.parse(headers.get("date") ?? "")
  return millis > 0 ? millis : undefined
}

const refusalOf = (url: string, reply: Reply): Failure => {
  const { redirected, status } = reply
  const pause = pauseOf(reply)
  const { detail, isCertain, reason } = HttpFailure.ofStatus(status, redirected)
  return {
    ...failureOf(url, reason, detail, isCertain),
    isRefusal: !commonRefusals.includes(status),
    isTooLarge: status === 413,
    isDenied: HttpFailure.isDenial(status),
    ...(pause !== undefined && { pause })
  }
}

const lost = (url: string, error: unknown): Failure => {
  const { detail, isCertain, reason } = HttpFailure.ofError(error)
  return failureOf(url, reason, detail, isCertain)
}

const silent = (url: string, detail: string): Failure => ({
  ...failureOf(url, "Silent", detail, false),
  isSilent: true
})

/**
 * `headers` are those of the program. If they are an effect, each request evaluates it, and once more if the server
 * does not accept them.
 */
export const make = (
  urls: ReadonlyArray<string>,
  headers: Headers | Effect.Effect<Headers>,
  deadlines: Deadlines
): Endpoints => {
  const permissions = CorsFallback.make()
  const post = (
    url: string,
    body: string,
    own: Headers,
    { limit, mayLeave, onLeave, patience }: Attempt
  ): Effect.Effect<string | Failure> =>
    Effect.callback((resume) => {
      if (mayLeave?.() === false) return resume(Effect.succeed(withdrawn(url)))
      const controller = new AbortController()
      const hear = async (): Promise<string | Failure> => {
        const reply = await permissions.ask(url, (type) => {
          const all = { "content-type": type, ...own }
          return fetch(url, { method: "POST", headers: all, body, signal: controller.signal })
        })
        // Only the beginning of the response has to come in time. A large one may take longer on the line.
        deadlines.cancel(beginsLate)
        return reply.status > 299 ? refusalOf(url, reply) : await reply.text()
      }
      const forget = () => {
        deadlines.cancel(beginsLate)
        deadlines.cancel(endsLate)
      }
      const settle = (answer: string | Failure) => {
        forget()
        // The platform then ends the request, or the response that this client does not read.
        if (typeof answer !== "string") controller.abort()
        resume(Effect.succeed(answer))
      }
      const beginsLate = () => settle(silent(url, "it did not answer in time"))
      const endsLate = () => settle(silent(url, "its answer did not arrive in time"))
      deadlines.after(limit, beginsLate)
      deadlines.after(patience, endsLate)
      onLeave()
      hear().then(settle, (error) => settle(lost(url, error)))
      return Effect.sync(() => {
        forget()
        controller.abort()
      })
    })
  const ask: Endpoints["ask"] = (url, body, attempt) => {
    if (!Effect.isEffect(headers)) return post(url, body, headers, attempt)
    const once = Effect.flatMap(headers, (own) => post(url, body, own, attempt))
    return Effect.timeoutOrElse(
      Effect.flatMap(
        once,
        (answer) => typeof answer !== "string" && answer.isDenied === true ? once : Effect.succeed(answer)
      ),
      {
        duration: attempt.patience,
        orElse: () => Effect.succeed(silent(url, "its answer did not arrive in time"))
      }
    )
  }
  return { members: () => urls, ask, hasProxies: true }
}
