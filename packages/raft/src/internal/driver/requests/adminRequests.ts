/**
 * Requests of operators: changes of membership, transfers of leadership, and snapshots.
 *
 * The engine works on one of each kind at a time, and operators ask for few in a day, so nothing here is batched.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type { Input } from "../../../engine/data/Input.ts"
import type { Index, NodeId } from "../../../engine/data/LogPosition.ts"
import type { Change } from "../../../engine/data/membership/Membership.ts"
import type {
  ChangeDone,
  ChangeRefused,
  ChangeUnknown,
  SnapshotDone,
  TransferDone,
  TransferFailed
} from "../../../engine/data/Output.ts"
import type { Handle } from "../../../engine/data/State.ts"
import type { Plan } from "../../../engine/rules/membership/LastResort.ts"
import type { Options as Config } from "../../../RaftConfig.ts"
import { type Fatal, MembershipError, NotLeader, TransferError, Unknown } from "../../../RaftError.ts"
import type { LeaderRouting } from "./leaderRouting.ts"
import { type Caller, PendingRequests } from "./pendingRequests.ts"

type ChangeError = NotLeader | MembershipError | Unknown | Fatal
type HandoverError = NotLeader | TransferError | Fatal

/** The conditions of a change of membership. */
export interface ChangeOptions {
  readonly expected?: Index | undefined
  readonly ignoresHealth?: boolean | undefined
}

/** What the engine answers to an operator's request. */
export type Outcome = ChangeDone | ChangeRefused | ChangeUnknown | TransferDone | TransferFailed | SnapshotDone

/** An operator's request. */
interface Request<E = unknown> extends Caller<E> {
  readonly inputOf: (request: Handle, now: number, deadline: number) => Input
  readonly exitOf: (outcome: Outcome, leader: NodeId | undefined) => Exit.Exit<unknown, E>
  /** The error if the engine has not answered in time. */
  readonly late: E
  /** The error if no leader was known in time. A request without it does not wait for a leader. */
  readonly leaderless?: E
  /** Who or what has asked for a transfer, for the history of leaders. */
  readonly why?: string | undefined
  /** What the engine was given; undefined until then, and while the request waits for the next leader. */
  input?: Input | undefined
  /** The progress of snapshots when the request came, or was last given more time. */
  progress?: number
}

const changeExit = (outcome: Outcome, leader: NodeId | undefined): Exit.Exit<Index, ChangeError> => {
  if (outcome._tag === "ChangeDone") return Exit.succeed(outcome.index)
  if (outcome._tag !== "ChangeRefused") return Exit.fail(new Unknown({ position: undefined }))
  const { detail, reason } = outcome
  return Exit.fail(reason === "NotLeader" ? new NotLeader({ leader }) : new MembershipError({ reason, detail }))
}

const transferExit = (outcome: Outcome, leader: NodeId | undefined): Exit.Exit<NodeId, HandoverError> => {
  if (outcome._tag === "TransferDone") return Exit.succeed(outcome.leader)
  const reason = outcome._tag === "TransferFailed" ? outcome.reason : "Timeout"
  return Exit.fail(reason === "NotLeader" ? new NotLeader({ leader }) : new TransferError({ reason }))
}

const snapshotExit = (outcome: Outcome): Exit.Exit<Index, Unknown> =>
  outcome._tag === "SnapshotDone" ? Exit.succeed(outcome.index) : Exit.fail(new Unknown({ position: undefined }))

const isNotLeader = (outcome: Outcome): boolean =>
  (outcome._tag === "ChangeRefused" || outcome._tag === "TransferFailed") && outcome.reason === "NotLeader"

/** What is known of the snapshots that this node takes. */
export interface SnapshotWork {
  /** A number that changes as long as a snapshot makes progress. */
  readonly progress: () => number
  /** Why the last one could not be taken; undefined if it could. */
  readonly failure: () => string | undefined
}

export class AdminRequests {
  readonly callers = new PendingRequests<Request, unknown>()
  private readonly config: Config
  private readonly wake: () => void
  private readonly snapshots: SnapshotWork
  private readonly requests = new Map<Handle, Request>()
  private lastHandle: Handle = 0
  private isAborting = false

  constructor(
    config: Config,
    wake: () => void,
    snapshots: SnapshotWork = { progress: () => 0, failure: () => undefined }
  ) {
    this.config = config
    this.wake = wake
    this.snapshots = snapshots
  }

  change(change: Change, { expected, ignoresHealth = false }: ChangeOptions): Effect.Effect<Index, ChangeError> {
    return this.ask({
      inputOf: (request, now) => ({ _tag: "ChangeMembership", now, request, change, expected, ignoresHealth }),
      exitOf: changeExit,
      late: new Unknown({ position: undefined }),
      leaderless: new NotLeader({ leader: undefined })
    })
  }

  /** `why` is the end of a sentence: this node hands over, because … */
  transfer(to: NodeId, why: string): Effect.Effect<NodeId, HandoverError> {
    return this.ask({
      why,
      inputOf: (request, now, deadline) => ({ _tag: "TransferLeadership", now, request, to, deadline }),
      exitOf: transferExit,
      late: new TransferError({ reason: "Timeout" }),
      leaderless: new NotLeader({ leader: undefined })
    })
  }

  /** Why the transfer was asked for. Undefined if nobody waits for it. */
  whyOf(request: Handle): string | undefined {
    return this.requests.get(request)?.why
  }

  /** Gives up a transfer that is under way or waits for a leader, whoever asked for it. */
  abortTransfer(): Effect.Effect<void> {
    return Effect.sync(() => {
      for (const [request, { why }] of this.requests) {
        if (why !== undefined) this.answered({ _tag: "TransferFailed", request, reason: "Aborted" }, nowhere)
      }
      this.isAborting = true
      this.wake()
    })
  }

  snapshot(): Effect.Effect<Index, Unknown | Fatal> {
    return this.ask({
      inputOf: (request, now) => ({ _tag: "RequestSnapshot", now, request }),
      exitOf: snapshotExit,
      late: new Unknown({ position: undefined })
    })
  }

  force({ last, membership, term }: Pick<Plan, "last" | "membership" | "term">): Effect.Effect<Index, ChangeError> {
    return this.ask({
      inputOf: (request, now) => ({ _tag: "ForceMembership", now, request, term, membership, last }),
      exitOf: changeExit,
      late: new Unknown({ position: undefined })
    })
  }

  /** Returns the inputs for the engine's next step. While a leader is awaited, requests that need one stay here. */
  collect(now: number, isAwaited: boolean): ReadonlyArray<Input> {
    const inputs: Array<Input> = []
    for (const [handle, request] of this.requests) {
      const { input, inputOf, leaderless } = request
      request.progress ??= this.snapshots.progress()
      request.expiresAt ??= now + this.config.requestTimeout
      if (input !== undefined || (isAwaited && leaderless !== undefined)) continue
      request.input = inputOf(handle, now, request.expiresAt)
      inputs.push(request.input)
    }
    if (this.isAborting) inputs.push({ _tag: "AbortTransfer", now })
    this.isAborting = false
    return inputs
  }

  /** The engine has answered. If the leader has just been lost, the request waits for the next one. */
  answered(outcome: Outcome, { isAwaited, leader }: LeaderRouting): void {
    const request = this.requests.get(outcome.request)
    if (request === undefined) return
    if (isAwaited && isNotLeader(outcome)) request.input = undefined
    else this.settle(outcome.request, request, request.exitOf(outcome, leader))
  }

  /** Fails the requests that have waited too long. A large snapshot may take longer, as long as it makes progress. */
  expire(now: number): void {
    const progress = this.snapshots.progress()
    for (const [handle, request] of this.requests) {
      const { expiresAt = Number.POSITIVE_INFINITY, input, late, leaderless } = request
      if (expiresAt > now) continue
      if (input?._tag === "RequestSnapshot" && request.progress !== progress) {
        request.progress = progress
        request.expiresAt = now + this.config.requestTimeout
      } else if (input?._tag === "RequestSnapshot") this.settle(handle, request, Exit.fail(this.lateSnapshot))
      else this.settle(handle, request, Exit.fail(input === undefined ? leaderless ?? late : late))
    }
  }

  /** A snapshot that has failed is tried again, but its caller need not wait for that. */
  private get lateSnapshot(): Unknown {
    const failure = this.snapshots.failure()
    const position = undefined
    return failure === undefined ? new Unknown({ position }) : new Unknown({ position, reason: failure })
  }

  /** When the next request expires; infinity without any. */
  get expiry(): number {
    let first = Number.POSITIVE_INFINITY
    for (const { expiresAt = first } of this.requests.values()) first = Math.min(first, expiresAt)
    return first
  }

  private settle(handle: Handle, request: Request, exit: Exit.Exit<unknown, unknown>): void {
    this.requests.delete(handle)
    this.callers.settle(request, exit)
  }

  private ask<A, E>(request: Omit<Request<E>, "answer">): Effect.Effect<A, E | Fatal> {
    return Effect.callback<unknown, unknown>((answer) => {
      const { callers } = this
      if (callers.stopped !== undefined) return answer(Exit.fail(callers.stopped))
      const own: Request = { ...request, answer }
      callers.add(own)
      this.requests.set(++this.lastHandle, own)
      this.wake()
    }) as Effect.Effect<A, E | Fatal>
  }
}

const nowhere: LeaderRouting = { leader: undefined, isAwaited: false }
