/** The pending commands and queries of a remote client, with their timeouts. */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { Busy, NotLeader, Unknown, type Unreachable } from "../../../RaftError.ts"
import { nowOf } from "../../../shared/Monotonic.ts"
import { type CommandOutcome, join } from "../../commands/outcome.ts"
import { hasCapacity } from "../../primitives/batchLimits.ts"
import * as Deadlines from "../../primitives/deadlines.ts"
import { weightOf } from "../../primitives/sizeEstimate.ts"
import { WaitQueue } from "../../primitives/waitQueue.ts"
import { type Call, type Outcome, readWait } from "../protocol/clientMessages.ts"
import { BatchSize, tooLarge } from "./batchSize.ts"
import type { Failover, Failure } from "./failover.ts"

/** The result of a call: the reply, the command's declared error, or a request error. */
export type Result = Effect.Effect<unknown, unknown>

export type Resume = (result: Result) => void

export type Read = (outcome: Outcome) => Outcome

const identity: Read = (outcome) => outcome

export interface Caller {
  /** The call's payload. Replaced by `cancelled` once the call has completed. */
  call: Call
  /** The approximate size of the call in bytes. */
  readonly size: number
  expiresAt: number
  /** The combined outcome of all attempts so far. */
  outcome: CommandOutcome
  /** Members that cannot serve this call. Another member may be able to. */
  excluded: ReadonlySet<string>
  /** Decodes an outcome. Throws if it does not match the schema. */
  readonly read: Read
  /** Resumes the caller. Undefined once the call has completed. */
  answer: Resume | undefined
}

/**
 * The placeholder for an abandoned command that still holds a sequence number. Members reject it as an unknown command,
 * and cancel the sequence number. The client must not resend the original command, because its caller may have received
 * a "did not happen" error.
 */
const cancelled: Call = ["", "", null]

/** The maximum number and total size of pending calls per queue. */
const limits = { count: 16_384, bytes: 64 * 1024 * 1024 }

/** How long a member may hold a request before it responds with the outcomes so far, in milliseconds. */
export const wait = readWait

const busy = Exit.fail(new Busy({ kind: "Overloaded", retryAfter: 100 }))
export const unknown = Exit.fail(new Unknown({ position: undefined }))

/** The error for a call without a reply. `unreachable` is the reason why the last request failed. */
export const noReplyError = (
  outcome: CommandOutcome,
  unreachable: Unreachable | undefined
): Exit.Exit<never, NotLeader | Unknown> => {
  const reason = unreachable && { unreachable }
  return Exit.fail(
    outcome === "DidNotHappen"
      ? new NotLeader({ leader: undefined, ...reason })
      : new Unknown({ position: undefined, ...reason })
  )
}

const noneExcluded: ReadonlySet<string> = new Set()

export const isWaiting = ({ answer }: Caller): boolean => answer !== undefined

/** Creates the hooks that track the outcome of a batch during one request. */
export const tracking = (batch: ReadonlyArray<Caller>) => {
  const before = batch.map(({ outcome }) => outcome)
  const record = (outcome: CommandOutcome) =>
    batch.forEach((caller, index) => {
      caller.outcome = join(before[index] ?? "DidNotHappen", outcome)
    })
  return { before, onSend: () => record("MayHaveHappened"), onEnd: record }
}

/** The time until the last waiting caller times out, in milliseconds. */
export const timeLeft = (callers: ReadonlyArray<Caller>, time: number): number => {
  // All calls have the same timeout, so the most recent one expires last.
  const last = callers.findLast(isWaiting)
  // Untested: the minimum of 1 ms is a precaution, because expired callers have already failed.
  return Math.max(1, (last?.expiresAt ?? time) - time)
}

/** The pending calls of one queue. All have the same timeout. */
export class PendingCalls {
  private readonly clock: Clock.Clock
  private readonly failover: Failover
  private readonly requestTimeout: number
  private readonly deadlines: Deadlines.Deadlines
  private readonly queue = new WaitQueue<Caller>()
  /** Whether `expire` is scheduled. All calls have the same timeout, so one timer is enough. */
  private isTimerSet = false
  private bytes = 0
  readonly batches = new BatchSize()

  constructor(clock: Clock.Clock, failover: Failover, requestTimeout: number, deadlines: Deadlines.Deadlines) {
    this.clock = clock
    this.deadlines = deadlines
    this.failover = failover
    this.requestTimeout = requestTimeout
  }

  get count(): number {
    return this.queue.count
  }

  get now(): number {
    return nowOf(this.clock)
  }

  /** Adds a call, or rejects it with `Busy` if the queue is full. */
  add(call: Call, answer: Resume, read = identity): Caller | undefined {
    const size = weightOf(call[2])
    if (!hasCapacity(limits, this.queue.count, this.bytes, size)) return void answer(busy)
    const expiresAt = this.now + this.requestTimeout
    const caller: Caller = { call, size, expiresAt, outcome: "DidNotHappen", excluded: noneExcluded, read, answer }
    this.queue.add(caller)
    this.bytes += size
    if (!this.isTimerSet) this.deadlines.after(this.requestTimeout, this.expire)
    this.isTimerSet = true
    return caller
  }

  /** Fails the calls that have timed out, even while a request is in flight. */
  private readonly expire = (): void => {
    const time = this.now
    for (const caller of this.queue.late(time)) this.fail(caller)
    this.isTimerSet = !this.queue.isIdle
    if (this.isTimerSet) this.deadlines.after(this.queue.expiry - time, this.expire)
  }

  settle(caller: Caller, result: Result): void {
    const { answer } = caller
    this.giveUp(caller)
    answer?.(result)
  }

  /** Removes a call whose caller is no longer waiting. */
  giveUp(caller: Caller): void {
    if (isWaiting(caller)) this.bytes -= caller.size
    caller.call = cancelled
    this.queue.giveUp(caller)
  }

  /** Fails a call that received no reply. */
  fail(caller: Caller): void {
    this.settle(caller, noReplyError(caller.outcome, this.failover.unreachable()))
  }

  /** Handles a failed request by failing the calls for which a retry cannot help. */
  failed(batch: ReadonlyArray<Caller>, failure: Failure): void {
    if (failure.isFinal === true) return this.failAll()
    if (failure.isTimeout === true) this.batches.timedOut(batch)
    const caller = failure.isTooLarge === true ? this.batches.rejected(batch) : undefined
    // Report "too large" only if no server can have accepted an earlier attempt. Otherwise fail with `Unknown`.
    if (caller?.outcome === "DidNotHappen") this.settle(caller, Effect.die(tooLarge(failure)))
    else if (caller !== undefined) this.fail(caller)
  }

  /** Fails the calls that would time out within `millis`. */
  failWithin(millis: number, batch: ReadonlyArray<Caller>): void {
    const time = this.now + millis
    for (const caller of batch) if (caller.expiresAt <= time) this.fail(caller)
  }

  failAll(): void {
    for (const caller of this.queue.all) this.fail(caller)
  }

  settleAll(result: Result): void {
    for (const caller of this.queue.all) this.settle(caller, result)
  }
}

/** Creates the pending calls of a queue. Timeouts run until the scope closes. */
export const make = Effect.fnUntraced(function*(failover: Failover, requestTimeout: number) {
  return new PendingCalls(yield* Clock.Clock, failover, requestTimeout, yield* Deadlines.make)
})
