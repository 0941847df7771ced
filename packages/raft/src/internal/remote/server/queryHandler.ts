/**
 * Answers the queries of a request on a member.
 *
 * All of them share one read of the log's index. If some take long, the response has the outcomes of the first ones
 * alone, and the client asks again for the others. So an answer does not wait for slow queries.
 */
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type { Index } from "../../../engine/data/LogPosition.ts"
import { Busy, NotLeader } from "../../../RaftError.ts"
import { nowOf } from "../../../shared/Monotonic.ts"
import type { Question, Reads } from "../../driver/requests/reads.ts"
import type { Deadlines } from "../../primitives/deadlines.ts"
import { messageOf } from "../../primitives/defects.ts"
import type { Described } from "../../service/registry.ts"
import type { Call, Outcome, Response, RunQueries } from "../protocol/clientMessages.ts"
import type * as Operations from "../protocol/payloadCodecs.ts"
import { fillsWith, fitting, sizeOf } from "./responseLimits.ts"

/** A service of this node, for clients outside of the cluster. */
export type ServedService = { readonly described: Described } & ReturnType<typeof Operations.of>

export interface Options {
  readonly deadlines: Deadlines
  readonly reads: Pick<Reads, "ask" | "giveUp">
  readonly applied: () => Index
  readonly services: ReadonlyMap<string, ServedService>
}

/** How long the first outcome may wait for the others, in milliseconds. */
const longestDelay = 20

/** Why a request has no outcomes. */
export const refusalOf = (cause: Cause.Cause<unknown>): Pick<Response, "not" | "pause" | "outcomes"> => {
  const error = Cause.squash(cause)
  if (error instanceof NotLeader) return { not: "leader" }
  if (error instanceof Busy) return { not: "now", pause: Math.ceil(error.retryAfter) }
  return Cause.hasDies(cause) ? { outcomes: [{ died: messageOf(error) }] } : { not: "now" }
}

/** A query for the state machine, and how to encode its answer. */
interface Query {
  readonly query: { readonly tag: string; readonly payload: unknown }
  readonly encode: (answer: unknown) => unknown
}

/** This member does not have a command or query. Another one may run a release that has it. */
export class Absent extends Error {}

/** Throws if this member does not have the query, or if the payload does not fit. */
export const queryOf = (services: Options["services"], [service, tag, payload]: Call): Query => {
  const operation = services.get(service)?.queries.get(tag)
  if (operation === undefined) throw new Absent(`this member has no query ${service}.${tag}`)
  return {
    query: { tag: operation.name, payload: operation.payload.decode(payload) },
    encode: operation.success.encode
  }
}

type ResponseBody = ReturnType<typeof refusalOf>

/** The queries of one request, and what is known of them. */
class QueryBatch {
  private readonly options: Options
  private readonly calls: ReadonlyArray<Call>
  private readonly outcomes: Array<Outcome | undefined>
  private readonly questions: Array<Question> = []
  private refusal: ResponseBody | undefined

  constructor(options: Options, calls: ReadonlyArray<Call>) {
    this.options = options
    this.calls = calls
    this.outcomes = calls.map(() => undefined)
  }

  /** Asks all queries, and calls `finish` once the client should have its response. */
  ask(
    { consistency = "linearizable", maxAge = Number.POSITIVE_INFINITY, speaks }: RunQueries,
    now: () => number,
    finish: () => void
  ) {
    let left = this.calls.length
    let begin: number | undefined
    const fills = fillsWith(this.outcomes)
    const settle = (place: number, outcome: Outcome | undefined): void => {
      this.outcomes[place] = outcome
      left--
      begin ??= now()
      if (left === 0 || fills() || now() - begin > longestDelay) finish()
    }
    this.calls.forEach((call, place) => {
      const question = this.read(call, speaks, (outcome) => settle(place, outcome))
      if (question === undefined) return
      this.questions.push(question)
      this.options.reads.ask(question, { consistency, maxAge })
    })
  }

  giveUp(): void {
    for (const question of this.questions) this.options.reads.giveUp(question)
  }

  /** The outcomes of the first queries, or why there are none. */
  get known(): ResponseBody {
    const first: Array<Outcome> = []
    for (const outcome of this.outcomes) {
      if (outcome === undefined) break
      first.push(outcome)
    }
    return first.length > 0 ? { outcomes: fitting(first, sizeOf) } : this.refusal ?? { outcomes: [{ open: true }] }
  }

  /** Makes the question for the state machine. Returns undefined if the query makes no sense. */
  private read(
    call: Call,
    speaks: RunQueries["speaks"],
    settle: (outcome: Outcome | undefined) => void
  ): Question | undefined {
    try {
      const { encode, query } = queryOf(this.options.services, call)
      return {
        query,
        answer: (exit) => {
          if (Exit.isSuccess(exit)) return settle(outcomeOf(encode, exit.value))
          const refusal = refusalOf(exit.cause)
          this.refusal ??= refusal
          settle(refusal.outcomes?.[0])
        }
      }
    } catch (error) {
      const isAbsent = speaks !== undefined && error instanceof Absent
      return void settle(isAbsent ? { absent: error.message } : { died: messageOf(error) })
    }
  }
}

const outcomeOf = (encode: Query["encode"], value: unknown): Outcome => {
  try {
    return { ok: encode(value) }
  } catch (error) {
    return { died: messageOf(error) }
  }
}

/** Answers after `wait` milliseconds at the latest. */
export const answer = (options: Options, request: RunQueries, wait: number): Effect.Effect<ResponseBody> =>
  Clock.clockWith((clock) => {
    const { consistency, more = [], see, seen } = request
    if (seen > options.applied() && consistency === "stale") return Effect.succeed({ not: "now", pause: 50 })
    const batch = new QueryBatch(options, [see, ...more])
    const now = () => nowOf(clock)
    return options.deadlines.wait(wait, (finish) => batch.ask(request, now, finish)).pipe(
      Effect.ensuring(Effect.sync(() => batch.giveUp())),
      Effect.map(() => batch.known)
    )
  })
