/** Finds a member that answers, by the URLs of their routes. */
import { NotLeader, Unknown, Unreachable } from "effect-raft/RaftError"
import type { HttpClientOptions } from "effect-raft/Replicated"
import * as HttpFailure from "effect-raft/shared/HttpFailure"
import * as Monotonic from "effect-raft/shared/Monotonic"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import { tooLarge } from "../client/errors.ts"
import type { Answer, Step } from "../protocol/statement.ts"
import { answers, mostAsked, type Question, questions, type Told } from "./messages.ts"

/** What a member has said. `member` is its URL. */
export interface Heard {
  readonly head: Told
  readonly items: ReadonlyArray<Answer>
  readonly member: string
}

export interface Failover {
  /** Asks `member`, or any one that answers. What may happen twice is sent again until the time is over. */
  readonly ask: (question: Question, steps: ReadonlyArray<Step>, member?: string) => Effect.Effect<Heard>
}

/** There was no answer. */
interface Silence extends HttpFailure.HttpFailure {
  readonly isDenied?: boolean
}

/**
 * The first pause, and the longest one, in milliseconds. With less time than the first one there is no other attempt.
 */
const pauses = { first: 20, longest: 500 }

const defaultTimeout = 5000

type Headers = Readonly<Record<string, string>>

const post = (url: string, headers: Headers, body: Uint8Array<ArrayBuffer>): Effect.Effect<Uint8Array | Silence> =>
  Effect.match(
    Effect.tryPromise({
      try: async (signal): Promise<Uint8Array | Silence> => {
        const all = { ...headers, "content-type": "application/octet-stream" }
        const response = await fetch(url, { method: "POST", headers: all, body, signal })
        if (response.ok) return new Uint8Array(await response.arrayBuffer())
        await response.body?.cancel()
        const { redirected, status } = response
        return { ...HttpFailure.ofStatus(status, redirected), isDenied: HttpFailure.isDenial(status) }
      },
      catch: HttpFailure.ofError
    }),
    { onSuccess: (bytes) => bytes, onFailure: (silence): Silence => silence }
  )

const silent: Silence = { reason: "Silent", detail: "it did not answer in time", isCertain: false }

const read = (member: string, bytes: Uint8Array): Heard | Silence => {
  try {
    return { ...answers.decode(bytes), member }
  } catch {
    return { reason: "Version", detail: "what answers there is no member", isCertain: false }
  }
}

/** The error of a program that no member has answered. */
const failed = (member: string, { detail, isCertain, reason }: Silence, isCommand: boolean): Heard => {
  const unreachable = new Unreachable({ node: member, reason, detail })
  const error = isCommand && !isCertain
    ? new Unknown({ position: undefined, unreachable })
    : new NotLeader({ leader: undefined, unreachable })
  return { head: { _tag: "Failed", error }, items: [], member }
}

/** How long a member wants to be left alone, if it has done nothing. Undefined if it has answered. */
const pauseAfter = ({ head }: Heard, isCommand: boolean): number | undefined => {
  if (head._tag !== "Failed") return undefined
  if (head.error._tag === "Busy") return head.error.retryAfter
  return head.error._tag === "NotLeader" || !isCommand ? 0 : undefined
}

export const make = ({ headers = {}, requestTimeout = defaultTimeout, urls }: HttpClientOptions): Failover => {
  let place = 0
  const send = (member: string, body: Uint8Array<ArrayBuffer>, patience: number) => {
    const once = Effect.isEffect(headers)
      ? Effect.flatMap(headers, (own) => post(member, own, body))
      : post(member, headers, body)
    // The headers may have to be renewed.
    const twice = Effect.flatMap(
      once,
      (answer) =>
        Effect.isEffect(headers) && "isDenied" in answer && answer.isDenied === true ? once : Effect.succeed(answer)
    )
    return Effect.timeoutOrElse(twice, { duration: patience, orElse: () => Effect.succeed(silent) })
  }

  const ask = Effect.fnUntraced(function*(question: Question, steps: ReadonlyArray<Step>, only?: string) {
    const body = questions.encode(question, steps)
    if (body.length > mostAsked) {
      const { refusal } = tooLarge(`a request to a member has at most ${mostAsked} bytes`)
      return { head: { _tag: "Done" as const, refusal }, items: [], member: only ?? "" }
    }
    const isCommand = question._tag === "Commit"
    const end = (yield* Monotonic.now) + requestTimeout
    let denials = 0
    for (let failures = 0;; failures++) {
      const at = place
      const member = only ?? urls[at % urls.length] ?? "the cluster"
      const left = end - (yield* Monotonic.now)
      // Another member may answer if this one is silent.
      const patience = isCommand || only !== undefined || urls.length === 1 ? left : left / 2
      const bytes = yield* send(member, body, patience)
      const answer = bytes instanceof Uint8Array ? read(member, bytes) : bytes
      const heard = "head" in answer ? answer : failed(member, answer, isCommand)
      const pause = pauseAfter(heard, isCommand)
      if (pause === undefined) return heard
      // Another fiber may have gone on already.
      if (only === undefined && place === at) place++
      if ("isDenied" in answer && answer.isDenied === true) denials++
      const rest = Math.min(pauses.longest, pauses.first * 2 ** Math.floor(failures / urls.length))
      const wait = Math.max(pause, rest * (0.5 + (yield* Random.next)))
      if (denials >= urls.length || (yield* Monotonic.now) + wait + pauses.first > end) return heard
      yield* Effect.sleep(wait)
    }
  })
  return { ask }
}
