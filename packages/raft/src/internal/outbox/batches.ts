/**
 * Sizes the exchanges of one holder of the lock, and finds the item that makes one fail.
 *
 * A defect comes from a report, if `onOutcome` throws or a result is invalid or too large, or from a run that the reply
 * cannot carry. After one, reports and runs travel separately, in batches that halve until one item is left.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as BatchLimits from "../primitives/batchLimits.ts"
import { weightOf } from "../primitives/sizeEstimate.ts"
import { describe } from "../work/failureText.ts"
import * as Handler from "../work/handler.ts"
import type { Reply, Report, Request } from "./exchange.ts"

/** The limits of the reports in a request, and of the runs in a reply. */
const limits: BatchLimits.Limits = { count: 1000, bytes: 1024 * 1024 }

/** The runs in the first reply, while the size of the items is unknown. */
const firstLimit = 16

/** A request with a `limit` of 0 must claim nothing. */
type Send = (part: Pick<Request, "from" | "limit" | "reports">) => Effect.Effect<Reply, unknown>

export class Batches {
  readonly #name: string
  readonly #reports: Array<Report>
  readonly #send: Send
  #from = { round: 0, id: 0 }
  #maxReports = limits.count
  #maxRuns = firstLimit
  #isSeparate = false
  #hasMoreRuns = false

  /** It removes each of `reports` once the service has it. */
  constructor(name: string, reports: Array<Report>, send: Send) {
    this.#name = name
    this.#reports = reports
    this.#send = send
  }

  /** Whether another exchange must follow immediately. */
  get isUnfinished(): boolean {
    return this.#reports.length > 0 || this.#hasMoreRuns || this.#isSeparate
  }

  /** Sends the next reports. Returns the runs to start, or undefined after a defect. */
  exchange(wantsRuns: boolean): Effect.Effect<Reply | undefined, unknown> {
    return Effect.suspend(() => {
      const reports = BatchLimits.fitting(this.#reports.slice(0, this.#maxReports), limits, weightOf)
      const limit = !wantsRuns || (this.#isSeparate && reports.length > 0) ? 0 : this.#maxRuns
      return this.#send({ from: this.#from, limit, reports }).pipe(
        Effect.map((reply) => this.#onReply(reply, reports.length, limit)),
        Effect.catchDefect((defect) => Effect.as(this.#onDefect(defect, reports, limit), undefined))
      )
    })
  }

  #onReply(reply: Reply, sent: number, limit: number): Reply {
    const { next, round, runs } = reply
    this.#reports.splice(0, sent)
    this.#maxReports = Math.min(2 * this.#maxReports, limits.count)
    this.#from = next ?? { round: round + 1, id: 0 }
    this.#hasMoreRuns = next !== null
    if (limit > 0) this.#isSeparate = false
    if (runs.length > 0) {
      const fitting = Math.ceil(runs.length * limits.bytes / weightOf(runs))
      this.#maxRuns = Math.min(fitting, 4 * this.#maxRuns, limits.count)
    }
    return reply
  }

  #onDefect(defect: unknown, reports: ReadonlyArray<Report>, limit: number): Effect.Effect<void, unknown> {
    const [first] = reports
    this.#isSeparate = true
    if (first !== undefined && limit > 0) return Effect.void
    if (reports.length > 1) return Effect.sync(() => void (this.#maxReports = Math.ceil(reports.length / 2)))
    if (limit > 1) return Effect.sync(() => void (this.#maxRuns = Math.ceil(limit / 2)))
    if (first?._tag === "Rejected") return Effect.die(defect)
    // If an empty exchange fails too, no item is to blame.
    return Effect.flatMap(this.#send({ from: this.#from, limit: 0, reports: [] }), ({ next }) => {
      const culprit = first ?? next
      if (culprit === null) return Effect.die(defect)
      const { id, round } = culprit
      const { printable, text } = describe(Cause.die(defect))
      const rejected: Report = { _tag: "Rejected", id, round, cause: text }
      this.#reports.splice(0, reports.length, rejected)
      const why = first === undefined ? "the worker cannot receive it" : "its outcome cannot be stored"
      const message = `the outbox ${this.#name} keeps item ${id} as a dead letter, because ${why}`
      return Handler.logError(message, printable)
    })
  }
}
