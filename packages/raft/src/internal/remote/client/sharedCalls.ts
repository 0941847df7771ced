/**
 * Lets the calls to a part that start in the same turn of the event loop share one request.
 *
 * One call may wait for another caller's next call, so the member responds as soon as any call has ended. The client
 * polls the others together, until their `wait` is over. Each caller gets what a request of its own would have
 * returned, and continues alone from there.
 */
import type * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import { nowOf } from "../../../shared/Monotonic.ts"
import type { CallPart, Response, SharedResult } from "../protocol/clientMessages.ts"
import { type Failover, type Failure, failureOf, isFailure, type MemberResponse, type Options } from "./failover.ts"
import type { RetryPolicy } from "./retryPolicy.ts"

type Result = MemberResponse | Failure

export type Run = (effect: Effect.Effect<unknown>) => Fiber.Fiber<unknown>

/** The request that starts an attempt of a call, with the arguments for `Failover.request`. */
export interface Opening {
  readonly request: CallPart & Required<Pick<CallPart, "start">>
  readonly timeout: number
  /** Whether the call has had an earlier attempt. */
  readonly isRetry: boolean
  readonly options: Pick<Options, "excluded" | "only"> & {
    readonly attempts: RetryPolicy
    readonly onSend: (member: string) => void
  }
}

interface Entry {
  readonly opening: Opening
  readonly startedAt: number
  /** Undefined once the caller has resumed, or was interrupted. */
  resume: ((result: Effect.Effect<Result>) => void) | undefined
}

/** The maximum length of a body that shares a request. */
const maxBodyLength = 4096

/**
 * A request is sent once it has half of the client's calls, within these bounds. The member then works on one half
 * while the client works on the other.
 */
const callsPerRequest = { least: 4, most: 32 }

const isWaiting = ({ resume }: Entry): boolean => resume !== undefined

const settle = (entry: Entry, result: Effect.Effect<Result>): void => {
  const { resume } = entry
  entry.resume = undefined
  resume?.(result)
}

/** A retry has its own timeout, backoff and members to avoid, so only a first attempt shares a request. */
const mayShare = ({ isRetry, options: { only }, request }: Opening): boolean =>
  request.start.body.length <= maxBodyLength && only === undefined && !isRetry

/** The response that a request for this call alone would have had. */
const responseOf = (own: SharedResult, seen: number): Response => {
  if (typeof own === "object") return { ...own, seen }
  const ok = typeof own === "string" ? { chunk: own, isLast: true } : { chunk: "", isLast: false }
  return { outcomes: [{ ok }], seen }
}

const lost: SharedResult = { outcomes: [{ lost: true }] }

export class SharedCalls {
  readonly #failover: Failover
  readonly #clock: Clock.Clock
  readonly #run: Run
  /** The calls of the next request. */
  #next: Array<Entry> = []
  /** Whether the member that the client uses accepts shared requests, according to its latest response. */
  #isInvited = false

  constructor(failover: Failover, clock: Clock.Clock, run: Run) {
    this.#failover = failover
    this.#clock = clock
    this.#run = run
  }

  /** Has the result of `Failover.request`. `pending` counts the part's calls in flight, including this one. */
  start(opening: Opening, pending: number): Effect.Effect<Result> {
    if (pending === 1 || !this.#isInvited || !mayShare(opening)) return this.#alone(opening)
    return Effect.callback((resume) => {
      const entry: Entry = { opening, startedAt: nowOf(this.#clock), resume }
      const entries = this.#next
      const send = () => {
        if (this.#next !== entries) return
        this.#next = []
        this.#send(entries, undefined)
      }
      const { least, most } = callsPerRequest
      if (entries.push(entry) >= Math.min(most, Math.max(least, pending / 2))) send()
      else if (entries.length === 1) this.#run(Effect.yieldNow).addObserver(send)
      return Effect.sync(() => void (entry.resume = undefined))
    })
  }

  #alone({ options, request, timeout }: Opening): Effect.Effect<Result> {
    return Effect.map(this.#failover.request(request, timeout, options), (result) => {
      if (options.only === undefined) this.#isInvited = !isFailure(result) && result.response.shared !== undefined
      return result
    })
  }

  /** The calls must not have started anywhere. */
  #startAlone(entries: ReadonlyArray<Entry>): void {
    for (const entry of entries) {
      const { opening, startedAt } = entry
      const timeout = Math.max(1, opening.timeout - (nowOf(this.#clock) - startedAt))
      const wait = Math.min(opening.request.wait, Math.floor(timeout / 2))
      settle(entry, this.#alone({ ...opening, request: { ...opening.request, wait }, timeout }))
    }
  }

  /** Starts the calls, or polls them on the member `only`, where they have started. */
  #send(all: ReadonlyArray<Entry>, only: string | undefined): void {
    const entries = all.filter(isWaiting)
    const [first] = entries
    if (first === undefined) return
    const isStart = only === undefined
    if (isStart && entries.length === 1) return this.#startAlone(entries)
    const { request: { part, wait }, timeout } = first.opening
    const elapsed = Math.floor(nowOf(this.#clock) - first.startedAt)
    const calls = entries.map(({ opening: { request: { call, start } } }) => isStart ? { call, start } : { call })
    let mayHaveRun = !isStart
    let hasResponse = false
    const request = { part, call: "", calls, wait: Math.max(0, wait - elapsed) }
    const sent = this.#failover.request(request, Math.max(1, timeout - elapsed), {
      only,
      // A caller that is interrupted before the request is sent does not cancel its call.
      maySend: () => !isStart || entries.every(isWaiting),
      onSend: (member) => {
        mayHaveRun = true
        for (const { opening } of entries) opening.options.onSend(member)
      },
      // One call's rejection must not delay the others, so do not wait for the backoff.
      onResponse: (result) => {
        hasResponse = true
        this.#receive(entries, result, isStart)
      }
    })
    const ended = Effect.map(sent, (result) => isFailure(result) ? this.#fail(entries, result, only) : undefined)
    this.#run(ended).addObserver((exit) => {
      if (exit._tag === "Success" || hasResponse) return
      const closed = failureOf(only ?? "the cluster", "Absent", "the client was closed", !mayHaveRun)
      for (const entry of entries) settle(entry, Effect.succeed({ ...closed, isFinal: true }))
    })
  }

  #receive(entries: ReadonlyArray<Entry>, { member, response }: MemberResponse, isStart: boolean): void {
    const { not, seen, shared } = response
    if (shared === undefined && (not === "leader" || (isStart && not !== undefined))) {
      return entries.forEach((entry) => this.#respond(entry, { member, response }))
    }
    if (shared === undefined && isStart) {
      // An older member ignores `calls`, and so has started nothing.
      this.#isInvited = false
      return this.#startAlone(entries)
    }
    const now = nowOf(this.#clock)
    for (const [at, entry] of entries.entries()) {
      const own = shared?.[at] ?? lost
      const isPolled = own === true && now < entry.startedAt + entry.opening.request.wait
      if (!isPolled) this.#respond(entry, { member, response: responseOf(own, seen) })
    }
    this.#send(entries, member)
  }

  /** A rejected call backs off in its caller's fiber, for its own `pause`. */
  #respond(entry: Entry, result: MemberResponse): void {
    const { not, pause } = result.response
    if (not === undefined) return settle(entry, Effect.succeed(result))
    const { options: { attempts }, timeout } = entry.opening
    attempts.failed({})
    settle(entry, Effect.as(attempts.backOff(this.#failover.size(), timeout, pause), result))
  }

  /** The request has already backed off. */
  #fail(entries: ReadonlyArray<Entry>, failure: Failure, only: string | undefined): void {
    if (only !== undefined && failure.isCertain) {
      // The poll was not sent, for example because the connection is full. The calls are still running.
      return entries.forEach((entry) => this.#respond(entry, { member: only, response: responseOf(false, 0) }))
    }
    if (failure.isWithdrawn === true || failure.isTooLarge === true) return this.#startAlone(entries)
    for (const entry of entries) {
      entry.opening.options.attempts.failed(failure)
      settle(entry, Effect.succeed(failure))
    }
  }
}
