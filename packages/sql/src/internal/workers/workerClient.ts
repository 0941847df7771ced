/**
 * The node's client of a worker: sends method calls, matches their responses, and replaces the process when it exits.
 *
 * Here, a "statement" is a call that has a timeout. Such a call changes nothing permanently. A statement that times out
 * or is abandoned is cancelled by killing the process. The other unanswered calls are sent to a new process, in their
 * original order. After a crash they are marked `isSuspect`, so that a second crash shows which statement must fail.
 */
import * as Effect from "effect/Effect"
import { crashed, StatementStopped, timedOut } from "../statements/statementTimeout.ts"
import type { Progress } from "./watchdog.ts"
import type { CallRequest, CallResponse, Started } from "./worker.ts"
import type { Events, WorkerProcess } from "./workerProcess.ts"

export type Resume<A> = (response: CallResponse<A>) => void

interface Pending {
  request: CallRequest
  /** Undefined once the caller has abandoned the statement. */
  resume: Resume<never> | undefined
  /** In milliseconds. Undefined if the call is not a statement. */
  readonly timeout: number | undefined
  /** The milliseconds that a replayed statement may take beyond `timeout`. See `ReplayAllowance`. */
  readonly replayAllowance: number
}

export interface Hooks {
  /** Called when a process has opened the database or failed to, and when the last call in flight has ended. */
  readonly onIdle?: () => void
  readonly onProgress?: (progress: Progress) => void
  /** Called when the writer has suspended a log entry. */
  readonly onSuspended?: (call: Started, corruption: string) => void
  /** Called when a process has exited, before its calls are sent again. */
  readonly onExit?: (cause: string) => void
  /**
   * Called when a call other than a statement also crashes the replacement process. The hook must eventually call
   * `restart`.
   */
  readonly onCrash?: (call: Started, cause: string, restart: () => void) => void
  /** How long an abandoned statement may run, in milliseconds. */
  readonly grace?: (call: CallRequest) => number
}

/** How long an abandoned statement may run before it is killed, in milliseconds: about one process startup. */
export const defaultGrace = 100

/** The number of processes in a row that may exit before they have opened the database. */
const maxFailedStarts = 3

export class WorkerClient {
  readonly #start: (events: Events) => WorkerProcess
  readonly #hooks: Hooks
  readonly #pending = new Map<number, Pending>()
  #process: WorkerProcess | undefined
  #unsent: Array<CallRequest> = []
  #lastId = 0
  #failedStarts = 0
  /** The suspect call that the process is running. */
  #started: Started | undefined
  /** The call during which the watchdog has killed the process. */
  #killed: number | undefined
  #onExited: Array<() => void> = []
  /** Whether the current process has opened the database. */
  isOpen = false
  /** Why the worker has stopped permanently. */
  failure: { readonly thrown: string; readonly isLocked?: boolean } | undefined

  constructor(start: (events: Events) => WorkerProcess, hooks: Hooks = {}) {
    this.#start = start
    this.#hooks = hooks
    this.#restart()
  }

  /** The number of calls in flight, including abandoned statements. */
  get load(): number {
    return this.#pending.size
  }

  /** The ID of the oldest call in flight. */
  get oldest(): number | undefined {
    return this.#pending.keys().next().value
  }

  isInFlight(id: number): boolean {
    return this.#pending.has(id)
  }

  /** Sends a call and returns its ID. */
  send<A>(
    name: string,
    args: ReadonlyArray<unknown>,
    resume: Resume<A>,
    timeout?: number,
    replayAllowance = 0
  ): number {
    const id = ++this.#lastId
    if (this.failure !== undefined) {
      resume({ id, ...this.failure })
      return id
    }
    // Like an open file, the process keeps the node alive only while a call is in flight.
    if (this.#pending.size === 0) this.#process?.keepAlive(true)
    const request = { id, name, args, isRepeatable: timeout !== undefined, isSuspect: false }
    this.#pending.set(id, { request, resume, timeout, replayAllowance })
    // Calls from the same tick share one message. Each message may wake the process, which outlasts most calls.
    if (this.#unsent.push(request) === 1) queueMicrotask(() => this.flush())
    return id
  }

  /** Abandons a statement: its callback is not called, and it is cancelled unless it ends soon. */
  abandon(id: number): void {
    const pending = this.#pending.get(id)
    if (pending?.timeout !== undefined) pending.resume = undefined
  }

  /** Abandons the statements whose timeout satisfies `matches`, and fails them with this message. */
  failStatements(matches: (timeout: number) => boolean, thrown: string): void {
    for (const [id, { resume, timeout }] of Array.from(this.#pending)) {
      if (timeout === undefined || !matches(timeout)) continue
      this.abandon(id)
      resume?.({ id, thrown })
    }
  }

  /** Replaces the process if it is still running this call, which is then sent again. */
  restartDuring(id: number): void {
    this.#process?.killDuring(id)
  }

  flush(): void {
    const calls = this.#unsent
    if (calls.length === 0) return // Optimization: an empty message would wake the process.
    this.#unsent = []
    this.#process?.send(calls)
  }

  /** Stops permanently: kills the process and fails all calls. */
  stop(failure: NonNullable<WorkerClient["failure"]>): void {
    if (this.failure !== undefined) return
    this.failure = failure
    this.isOpen = false
    this.#process?.kill()
    for (const id of Array.from(this.#pending.keys())) this.#settle({ id, ...failure })
    this.#hooks.onIdle?.()
  }

  /** Stops, and waits until the process has exited and released its locks. */
  get end(): Effect.Effect<void> {
    return Effect.callback((resume) => {
      this.stop({ thrown: "the database is closed" })
      if (this.#process === undefined) resume(Effect.void)
      else this.#onExited.push(() => resume(Effect.void))
    })
  }

  #settle(response: CallResponse<never>): void {
    const pending = this.#pending.get(response.id)
    if (pending === undefined) return
    this.#pending.delete(response.id)
    const { resume } = pending
    // Optimization: drop the callback, because a `Map` keeps deleted values reachable from its earlier hash tables
    // until a major garbage collection.
    pending.resume = undefined
    resume?.(response)
  }

  #receive(message: CallResponse<never> | Started): void {
    if (this.failure !== undefined) return
    if ("started" in message) {
      if (message.corruption === undefined) this.#started = message
      else this.#hooks.onSuspended?.(message, message.corruption)
      return
    }
    if (message.id === 0) {
      if ("thrown" in message) return this.stop({ thrown: message.thrown, isLocked: message.isLocked === true })
      this.isOpen = true
      this.#failedStarts = 0
    }
    this.#settle(message)
    if (this.#pending.size === 0 && this.failure === undefined) this.#process?.keepAlive(false)
    if (this.#pending.size === 0 || message.id === 0) this.#hooks.onIdle?.()
  }

  #onProgress(progress: Progress): void {
    const { id, isKilled, millis, statement = { millis, isReplay: false } } = progress
    if (isKilled) return void (this.#killed = id)
    const pending = this.#pending.get(id)
    if (pending === undefined) return
    const { replayAllowance, request, resume, timeout = Number.POSITIVE_INFINITY } = pending
    const hasTimedOut = statement.millis >= timeout + (statement.isReplay ? replayAllowance : 0)
    const isPastGrace = resume === undefined && millis >= (this.#hooks.grace?.(request) ?? defaultGrace)
    if (hasTimedOut || isPastGrace) this.restartDuring(id)
    this.#hooks.onProgress?.(progress)
  }

  #onExit(cause: string): void {
    const killed = this.#killed
    const started = this.#started
    const wasOpen = this.isOpen
    this.#process = this.#killed = this.#started = undefined
    this.isOpen = false
    for (const resume of this.#onExited.splice(0)) resume()
    if (this.failure !== undefined) return
    if (!wasOpen && ++this.#failedStarts >= maxFailedStarts) {
      return this.stop({ thrown: `the SQLite process could not start (${cause})` })
    }
    if (wasOpen && killed === undefined) {
      for (const each of this.#pending.values()) each.request = { ...each.request, isSuspect: true }
    }
    this.#hooks.onExit?.(cause)
    const id = killed ?? started?.started ?? 0
    const culprit = this.#pending.get(id)
    if (culprit?.timeout !== undefined) {
      const { errcode, message } = killed === undefined ? crashed(cause) : timedOut(culprit.timeout)
      this.#settle({ id, thrown: message, errcode })
    } else if (culprit !== undefined && killed === undefined && started !== undefined) {
      const { onCrash = () => this.stop({ thrown: `the SQLite process crashed (${cause})` }) } = this.#hooks
      return onCrash(started, cause, () => this.#restart())
    }
    this.#restart()
  }

  #restart(): void {
    if (this.failure !== undefined) return
    for (const [id, { resume }] of this.#pending) if (resume === undefined) this.#pending.delete(id)
    try {
      this.#process = this.#start({
        onMessage: (message) => this.#receive(message),
        onProgress: (progress) => this.#onProgress(progress),
        onExit: (cause) => this.#onExit(cause)
      })
    } catch (error) {
      return this.stop({ thrown: `the SQLite process could not start (${error})` })
    }
    this.#unsent = Array.from(this.#pending.values(), ({ request }) => request)
    this.flush()
  }
}

export const effectOf = <A>(response: CallResponse<A>): Effect.Effect<A> => {
  if (!("thrown" in response)) return Effect.succeed(response.value)
  const { errcode, thrown: message } = response
  return Effect.die(errcode === undefined ? new Error(message) : new StatementStopped({ errcode, message }))
}
