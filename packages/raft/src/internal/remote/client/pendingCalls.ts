/** Callers of a client, who wait until a member has answered their command or query. */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { Busy, NotLeader, Unknown, type Unreachable } from "../../../RaftError.ts"
import { nowOf } from "../../../shared/Monotonic.ts"
import { type Fate, join } from "../../commands/outcome.ts"
import { hasRoom } from "../../primitives/batchLimits.ts"
import * as Deadlines from "../../primitives/deadlines.ts"
import { weightOf } from "../../primitives/sizeEstimate.ts"
import { WaitQueue } from "../../primitives/waitQueue.ts"
import type { Call, Outcome } from "../protocol/clientMessages.ts"
import { BatchSize, tooLarge } from "./batchSize.ts"
import type { Failover, Failure } from "./failover.ts"

/** What the caller gets: the reply or the command's own error, or why there is neither. */
export type Result = Effect.Effect<unknown, unknown>

export type Resume = (result: Result) => void

export type Read = (outcome: Outcome) => Outcome

const asItIs: Read = (outcome) => outcome

export interface Caller {
  /** `withdrawn` once the caller has its answer. */
  call: Call
  /** About how many bytes the call has. */
  readonly size: number
  expiresAt: number
  /** What became of the call in all requests so far. */
  fate: Fate
  /** The members that cannot answer. Another one may. */
  without: ReadonlySet<string>
  /** Reads an answer, and throws if it does not fit. */
  readonly read: Read
  /** Resumes the caller. Undefined once the caller has its answer. */
  answer: Resume | undefined
}

/**
 * Stands for a command that nobody waits for any more, and that still has its number. No member of any release has it,
 * so members withdraw the number. A caller may have heard that the command did not happen.
 */
const withdrawn: Call = ["", "", null]

/** How many callers may wait in one queue, and how many bytes their calls may have. */
const limits = { count: 16_384, bytes: 64 * 1024 * 1024 }

/** How long a member may keep a request before it says what it knows, in milliseconds. */
export const wait = 1000

const busy = Exit.fail(new Busy({ retryAfter: 100 }))
export const unknown = Exit.fail(new Unknown({ position: undefined }))

/** Why a caller has no answer. `unreachable` says why the member that was asked last gave none. */
export const unanswered = (
  fate: Fate,
  unreachable: Unreachable | undefined
): Exit.Exit<never, NotLeader | Unknown> => {
  const reason = unreachable && { unreachable }
  return Exit.fail(
    fate === "DidNotHappen"
      ? new NotLeader({ leader: undefined, ...reason })
      : new Unknown({ position: undefined, ...reason })
  )
}

const everybody: ReadonlySet<string> = new Set()

export const isWaiting = ({ answer }: Caller): boolean => answer !== undefined

/** Notes what becomes of some calls in one request. */
export const tracking = (batch: ReadonlyArray<Caller>) => {
  const before = batch.map(({ fate }) => fate)
  const note = (fate: Fate) =>
    batch.forEach((caller, place) => {
      caller.fate = join(before[place] ?? "DidNotHappen", fate)
    })
  return { before, onLeave: () => note("MayHaveHappened"), onEnd: note }
}

/** How long the most patient caller still waits, in milliseconds. */
export const patience = (callers: ReadonlyArray<Caller>, time: number): number => {
  // All wait equally long, so this is the one that has asked last.
  const last = callers.findLast(isWaiting)
  // Untested: a caller whose time is over has its error in the same moment.
  return Math.max(1, (last?.expiresAt ?? time) - time)
}

/** The callers of one queue. Each waits as long as the others. */
export class PendingCalls {
  private readonly clock: Clock.Clock
  private readonly exchange: Failover
  private readonly requestTimeout: number
  private readonly deadlines: Deadlines.Deadlines
  private readonly line = new WaitQueue<Caller>()
  /** Whether `expire` will be called. All callers wait equally long, so one deadline serves them all. */
  private isWatched = false
  private bytes = 0
  readonly batches = new BatchSize()

  constructor(clock: Clock.Clock, exchange: Failover, requestTimeout: number, deadlines: Deadlines.Deadlines) {
    this.clock = clock
    this.deadlines = deadlines
    this.exchange = exchange
    this.requestTimeout = requestTimeout
  }

  /** How many wait for an answer. */
  get count(): number {
    return this.line.count
  }

  get now(): number {
    return nowOf(this.clock)
  }

  /** Adds a caller, or refuses it because too many wait. */
  add(call: Call, answer: Resume, read = asItIs): Caller | undefined {
    const size = weightOf(call[2])
    if (!hasRoom(limits, this.line.count, this.bytes, size)) return void answer(busy)
    const expiresAt = this.now + this.requestTimeout
    const caller: Caller = { call, size, expiresAt, fate: "DidNotHappen", without: everybody, read, answer }
    this.line.add(caller)
    this.bytes += size
    if (!this.isWatched) this.deadlines.after(this.requestTimeout, this.expire)
    this.isWatched = true
    return caller
  }

  /** Fails the callers whose time is over, also while a request is under way. */
  private readonly expire = (): void => {
    const time = this.now
    for (const caller of this.line.late(time)) this.fail(caller)
    this.isWatched = !this.line.isIdle
    if (this.isWatched) this.deadlines.after(this.line.expiry - time, this.expire)
  }

  settle(caller: Caller, result: Result): void {
    const { answer } = caller
    this.giveUp(caller)
    answer?.(result)
  }

  /** Nobody waits for the answer any more. */
  giveUp(caller: Caller): void {
    if (isWaiting(caller)) this.bytes -= caller.size
    caller.call = withdrawn
    this.line.giveUp(caller)
  }

  /** The caller gets no answer. */
  fail(caller: Caller): void {
    this.settle(caller, unanswered(caller.fate, this.exchange.unreachable()))
  }

  /** A request has failed. Fails the callers whom no further one can help. */
  failed(batch: ReadonlyArray<Caller>, failure: Failure): void {
    if (failure.isFinal === true) return this.failAll()
    if (failure.isSilent === true) this.batches.silent(batch)
    const caller = failure.isTooLarge === true ? this.batches.refused(batch) : undefined
    // Another server may have taken it before.
    if (caller?.fate === "DidNotHappen") this.settle(caller, Effect.die(tooLarge(failure)))
    else if (caller !== undefined) this.fail(caller)
  }

  /** Fails the callers whose time will be over within `millis`. */
  failWithin(millis: number, batch: ReadonlyArray<Caller>): void {
    const time = this.now + millis
    for (const caller of batch) if (caller.expiresAt <= time) this.fail(caller)
  }

  failAll(): void {
    for (const caller of this.line.all) this.fail(caller)
  }

  settleAll(result: Result): void {
    for (const caller of this.line.all) this.settle(caller, result)
  }
}

/** Works until the scope closes. */
export const make = Effect.fnUntraced(function*(exchange: Failover, requestTimeout: number) {
  return new PendingCalls(yield* Clock.Clock, exchange, requestTimeout, yield* Deadlines.make)
})
