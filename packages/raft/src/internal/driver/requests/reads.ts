/**
 * Reads, from the caller's query to the answer. A read first waits until the engine has confirmed an index that is
 * fresh enough. Then it waits until the state machine has applied the log up to that index. Stale reads skip both.
 *
 * Reads that are asked between two turns of the loop share one round of messages. A read has no effect, so each error
 * here says the same: there is no answer.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type { Input } from "../../../engine/data/Input.ts"
import type { Index } from "../../../engine/data/LogPosition.ts"
import type { ReadFailed, ReadReady } from "../../../engine/data/Output.ts"
import type { Handle } from "../../../engine/data/State.ts"
import type { Options as Config } from "../../../RaftConfig.ts"
import { Busy, NotLeader, Unknown } from "../../../RaftError.ts"
import type { LeaderRouting } from "./leaderRouting.ts"
import { type Caller, PendingRequests } from "./pendingRequests.ts"
import type { RequestError } from "./requestErrors.ts"

/** How fresh a read must be; see `Raft.Consistency`. */
export type Consistency = "linearizable" | "lease" | "stale"

/** How the engine confirms that an answer is fresh enough: by asking a majority, or by the leader's lease. */
type Confirmed = Exclude<Consistency, "stale">

const confirmed: ReadonlyArray<Confirmed> = ["linearizable", "lease"]

/** See `Raft.ReadOptions`. */
export interface ReadOptions {
  readonly consistency: Consistency
  /** For a stale read: how old, in milliseconds, what this node has applied may be. */
  readonly maxAge: number
}

/** One caller's question. */
export interface Question extends Caller {
  readonly query: unknown
  /** Whether the engine has been asked, since this node has last known no leader. */
  isAsked?: boolean
  /** The entry that the answer must contain, once the engine has confirmed it. */
  index?: Index
}

/** Questions that may be answered once `index` is applied, and until `validUntil`. The answers go to `reads`. */
export interface Ready {
  readonly index: Index
  readonly validUntil: number
  readonly questions: ReadonlyArray<Question>
  readonly reads: Pick<Reads, "again" | "complete">
}

/** Asks the state machine. Questions wait there until `start`. */
export interface Answering {
  /** The last entry that the state machine has applied. */
  readonly applied: Index
  readonly read: (ready: Ready) => void
  readonly start: () => void
}

/** Questions that the engine is asked about together. */
interface Group {
  readonly consistency: Confirmed
  readonly questions: ReadonlyArray<Question>
}

const isOpen = ({ answer }: Question): boolean => answer !== undefined

const none: ReadonlyArray<Input> = []

export class Reads {
  readonly callers = new PendingRequests<Question>()
  private readonly config: Config
  private readonly wake: () => void
  private readonly answering: Answering
  /**
   * Returns undefined if this node's state is fresh enough for a stale read. Otherwise returns the error for the
   * caller, or `confirm` on a leader: the read then becomes a linearizable one.
   */
  private readonly unfit: (maxAge: number) => NotLeader | "confirm" | undefined
  /** Questions that the engine is not asked about yet. They stay here until a leader is known. */
  private readonly waiting: Record<Confirmed, Array<Question>> = { linearizable: [], lease: [] }
  private readonly groups = new Map<Handle, Group>()
  private lastHandle: Handle = 0

  constructor(
    config: Config,
    wake: () => void,
    answering: Answering,
    unfit: (maxAge: number) => NotLeader | "confirm" | undefined
  ) {
    this.config = config
    this.wake = wake
    this.answering = answering
    this.unfit = unfit
  }

  /** Asks this node's state machine: at once for a stale read, otherwise as soon as the state is fresh enough. */
  read(query: unknown, options: ReadOptions): Effect.Effect<unknown, RequestError> {
    return Effect.callback((answer) => void this.ask({ query, answer }, options))
  }

  /** Does the same for a caller that is no fiber. */
  ask(question: Question, { consistency, maxAge }: ReadOptions): void {
    const { callers, config: { heartbeatInterval, maxRequests } } = this
    callers.add(question)
    if (callers.stopped !== undefined) return this.fail(question, callers.stopped)
    if (callers.count > maxRequests) return this.fail(question, new Busy({ retryAfter: heartbeatInterval }))
    const unfit = consistency === "stale" ? this.unfit(maxAge) : undefined
    if (unfit === "confirm") this.enqueue(question, "linearizable")
    else if (unfit !== undefined) this.fail(question, unfit)
    else if (consistency === "stale") {
      this.answering.read({ index: 0, validUntil: Number.POSITIVE_INFINITY, questions: [question], reads: this })
      this.answering.start()
    } else this.enqueue(question, consistency)
  }

  /** The caller no longer wants an answer. */
  giveUp(question: Question): void {
    this.callers.giveUp(question)
  }

  /** Returns one input for all questions that want the same consistency. None while a leader is awaited. */
  collect(now: number, isAwaited: boolean): ReadonlyArray<Input> {
    const { lease, linearizable } = this.waiting
    if (lease.length + linearizable.length === 0) return none
    for (const each of [linearizable, lease]) this.callers.begin(each, now + this.config.requestTimeout)
    return isAwaited ? none : confirmed.flatMap((consistency) => this.group(consistency, now))
  }

  /** Makes one group of the questions that wait. */
  private group(consistency: Confirmed, now: number): ReadonlyArray<Input> {
    const questions = this.waiting[consistency].filter(isOpen)
    this.waiting[consistency] = []
    if (questions.length === 0) return none
    for (const question of questions) question.isAsked = true
    const read = ++this.lastHandle
    this.groups.set(read, { consistency, questions })
    return [{ _tag: "Read", now, read, isLease: consistency === "lease" }]
  }

  ready({ index, read, validUntil }: ReadReady): void {
    const questions = this.take(read)?.questions.filter(isOpen) ?? []
    for (const question of questions) question.index = index
    if (questions.length > 0) this.answering.read({ index, validUntil, questions, reads: this })
  }

  /** The engine cannot answer. If the leader has just been lost, the questions wait for the next one. */
  failed({ read }: ReadFailed, { isAwaited, leader }: LeaderRouting): void {
    const { consistency, questions } = this.take(read) ?? { consistency: "lease", questions: [] }
    if (!isAwaited) { for (const question of questions) this.fail(question, new NotLeader({ leader })) }
    else {
      for (const question of questions) question.isAsked = false
      this.waiting[consistency].unshift(...questions)
    }
  }

  private take(read: Handle): Group | undefined {
    const group = this.groups.get(read)
    this.groups.delete(read)
    return group
  }

  /** Asks a question again as a linearizable read. The leader's lease ended before the state machine had answered. */
  again(question: Question): void {
    if (isOpen(question)) this.enqueue(question, "linearizable")
  }

  /** Answers a question, once. */
  complete(question: Question, exit: Exit.Exit<unknown, RequestError>): void {
    this.callers.settle(question, exit)
  }

  /** Fails the reads that have waited too long. */
  expire(now: number): void {
    for (const question of this.callers.late(now)) this.fail(question, this.lateError(question))
  }

  private enqueue(question: Question, consistency: Confirmed): void {
    this.waiting[consistency].push(question)
    this.wake()
  }

  /** Says why there is no answer in time: no leader, no confirmation, or a state machine that is behind. */
  private lateError({ index, isAsked }: Question): RequestError {
    if (isAsked !== true) return new NotLeader({ leader: undefined })
    const { applied } = this.answering
    if (index === undefined || index <= applied) return new Unknown({ position: undefined })
    const reason = `this node has applied its log up to entry ${applied}, and the answer needs entry ${index}`
    return new Busy({ retryAfter: this.config.heartbeatInterval, reason })
  }

  private fail(question: Question, error: RequestError): void {
    this.complete(question, Exit.fail(error))
  }
}
