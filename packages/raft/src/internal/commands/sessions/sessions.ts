/**
 * The sessions of those who send commands by way of this node: its own callers, and clients outside of the cluster.
 *
 * A client numbers its commands itself, and may send them to any member. The member forwards them to the leader, as it
 * does with commands of its own callers. It answers once its own state machine has applied them. If it does not answer,
 * the client sends the same commands with the same numbers to another member. The ledger lets each number count once,
 * and each member keeps the newest replies of all clients for such a repetition.
 *
 * The session of this node has one `ForwardSender`, and that of a client has one for each request that waits for an
 * answer.
 */
import type { Index, NodeId, Term } from "../../../engine/data/LogPosition.ts"
import { ofReply } from "../commandResult.ts"
import type { LeaderAnswer } from "../forwarding/forwardingMessages.ts"
import {
  type ForwardedCommand,
  ForwardSender,
  type Options,
  type Receiver,
  type Target,
  withdrawn
} from "../forwarding/forwardSender.ts"
import type { Series } from "./deduplicate.ts"
import { ReplyCache } from "./replyCache.ts"
import * as SessionKey from "./sessionKey.ts"

/** The commands of one request. Their numbers follow each other. */
export interface CommandRequest {
  readonly key: Uint8Array
  /** The name of the session; undefined if the client does not know it yet. */
  readonly session: Index | undefined
  /** The number of the first command. Earlier numbers that have not counted yet are withdrawn. */
  readonly first: number
  /** Undefined withdraws a number, for example because the payload of its command was invalid. */
  readonly commands: ReadonlyArray<ForwardedCommand["payload"]>
  /** Whether the client wants to know if a withdrawn number has counted before. */
  readonly isInDoubt?: boolean
  /** Called once the ledger has the session. */
  readonly opened?: () => void
}

/** The reply of a command, or why there is none. Undefined if this member does not have the reply; another one may. */
export type Outcome = Parameters<Receiver>[0] | undefined

/**
 * The first byte of the keys of nodes. No other member is asked for the replies of those sessions, so members do not
 * keep them.
 */
export const keyOfNode = 0

const never = Number.POSITIVE_INFINITY

/**
 * A delivery stands in `open` from its first command to its last answer. Meanwhile it is either in `unnamed` or in
 * `named`. The other two are lists of work, which only save a look at all of `open`.
 */
export class Sessions {
  private readonly options: Options
  /** The commands of callers on this node. */
  private readonly own: ForwardSender
  /** All that have commands on their way, or wait for their session. */
  private readonly open = new Set<ForwardSender>()
  /** Those whose session the ledger does not have yet. Each tells its client when it has. */
  private readonly unnamed = new Map<ForwardSender, CommandRequest["opened"]>()
  /** The others, by the names of their sessions. */
  private readonly named = new Map<Index, Set<ForwardSender>>()
  /** Those that may have something to send: new ones, and those that the leader has answered. */
  private readonly fresh = new Set<ForwardSender>()
  /** Those that the ledger may be past: the state machine has just applied commands of their sessions. */
  private readonly changed = new Set<ForwardSender>()
  /** Those that wait for a withdrawal. Nothing is applied then, so they look at the ledger after each entry. */
  private readonly inDoubt = new Set<ForwardSender>()
  private readonly replies = new ReplyCache()
  private target: Target | undefined
  /** The next time at which there is something to send without any other event. */
  deadline = never

  constructor(options: Options) {
    this.options = options
    this.own = new ForwardSender(options)
  }

  /** Adds a command of a caller on this node. */
  push(command: ForwardedCommand): void {
    this.own.push(command)
    this.open.add(this.own)
    this.fresh.add(this.own)
    if (this.own.name === undefined) this.unnamed.set(this.own, undefined)
  }

  /** Whether the leader of this term has all commands of callers on this node in its log. */
  isTakenIn(term: Term): boolean {
    return this.own.isTakenIn(term)
  }

  /**
   * Forwards commands to the leader, and calls `receive` with the place and the outcome of each. Returns a function
   * that gives the commands up, or undefined if the ledger has forgotten the session.
   */
  submit(request: CommandRequest, receive: (place: number, outcome: Outcome) => void): (() => void) | undefined {
    const { commands, first, isInDoubt = false, key } = request
    const { ledger } = this.options
    const session = request.session ?? ledger.named(SessionKey.toText(key))
    const known = session === undefined ? undefined : ledger.find(session)
    if (request.session !== undefined && known?.key !== SessionKey.toText(key)) return undefined
    const next = known?.next ?? 1
    if (session !== undefined) this.replies.forgetBefore(session, first)
    const delivery = new ForwardSender(this.options, { key, session, next: Math.max(first, next) })
    const receiver: Receiver = (exit, _, place = 0) => receive(place, exit)
    commands.forEach((command, place) => {
      const number = first + place
      if (command === undefined && !isInDoubt) return number >= next ? delivery.skip() : undefined
      if (number < next) return receive(place, this.outcomeOf(session ?? 0, number))
      delivery.push({ payload: command, place, isSent: false, receiver })
      if (command === undefined) this.inDoubt.add(delivery)
    })
    this.open.add(delivery)
    this.fresh.add(delivery)
    if (session === undefined) this.unnamed.set(delivery, request.opened)
    else {
      this.register(session, delivery)
      request.opened?.()
    }
    return () => this.giveUp(delivery)
  }

  /** What became of a command that the ledger is past. */
  private outcomeOf(session: Index, number: number): Outcome {
    const isWithdrawn = this.options.ledger.withdrawals.has(session, number)
    return this.replies.find(session, number) ?? (isWithdrawn ? withdrawn : undefined)
  }

  /** Whether there are no requests, so that `flush` and `release` have nothing to do. */
  get isIdle(): boolean {
    return this.open.size === 0
  }

  /** Whether there are new requests, or answers of the leader. */
  get hasNews(): boolean {
    return this.fresh.size > 0
  }

  /** Sends the commands that the leader does not have yet. */
  flush(now: number, target: Target | undefined): void {
    const isAll = target?.term !== this.target?.term || now >= this.deadline
    this.target = target
    if (isAll) this.deadline = never
    // Quicker: the others have nothing new.
    for (const delivery of isAll ? this.open : this.fresh) {
      const { name } = delivery
      delivery.flush(now, target)
      if (delivery.name !== name) this.leave(name, delivery)
      if (delivery.name !== undefined) this.opened(delivery, delivery.name)
      this.deadline = Math.min(this.deadline, delivery.deadline)
    }
    this.fresh.clear()
    if (this.own.isIdle) this.giveUp(this.own)
  }

  /** The leader has answered. */
  answered(from: NodeId, now: number, answer: LeaderAnswer): void {
    for (const delivery of this.named.get(answer.session) ?? []) {
      delivery.answered(from, now, answer)
      this.fresh.add(delivery)
    }
  }

  /** The state machine has applied the commands of a series, and has a reply for each. */
  applied({ index, number, session }: Omit<Series, "count" | "place">, replies: ReadonlyArray<unknown>): void {
    if (this.options.ledger.find(session)?.key.startsWith("00") !== true) this.replies.keep(session, number, replies)
    for (const delivery of this.named.get(session) ?? []) {
      // The last reply ends the request, and `giveUp` removes it from all lists.
      this.changed.add(delivery)
      replies.forEach((reply, place) => delivery.applied(session, number + place, ofReply(reply), index + place))
    }
  }

  /**
   * Drops the commands that the ledger has counted. Call it after commands were applied, or after a snapshot has
   * replaced the state. Returns whether there is something to send.
   */
  release(isRestored: boolean): boolean {
    const { inDoubt, own } = this
    for (const delivery of inDoubt) this.changed.add(delivery)
    // The leader may have withdrawn some of them.
    if (this.open.has(own)) this.changed.add(own)
    // Quicker: the others have nothing new.
    for (const delivery of isRestored ? this.open : this.changed) {
      const { name } = delivery
      delivery.release()
      if (delivery.name !== name) this.leave(name, delivery)
    }
    // Quicker: as above.
    this.changed.clear()
    for (const delivery of this.unnamed.keys()) this.fresh.add(delivery)
    return this.fresh.size > 0
  }

  private giveUp(delivery: ForwardSender): void {
    for (const each of [this.open, this.fresh, this.unnamed, this.changed, this.inDoubt]) each.delete(delivery)
    if (this.isIdle) this.deadline = never
    if (delivery.name !== undefined) this.unregister(delivery.name, delivery)
  }

  /** A delivery has found out that the cluster has forgotten this session. */
  private leave(session: Index | undefined, delivery: ForwardSender): void {
    if (session === undefined) return
    this.unregister(session, delivery)
    // Its last answer may have ended it.
    if (delivery.name === undefined && this.open.has(delivery)) this.unnamed.set(delivery, undefined)
  }

  private opened(delivery: ForwardSender, session: Index): void {
    const opened = this.unnamed.get(delivery)
    this.register(session, delivery)
    // The client may have opened its session at another member, and sent some of these commands there.
    if (this.unnamed.delete(delivery) && delivery !== this.own) {
      this.replies.each(session, (number, reply) => delivery.applied(session, number, reply))
      delivery.release()
    }
    opened?.()
  }

  private register(session: Index, delivery: ForwardSender): void {
    const others = this.named.get(session)
    if (others === undefined) this.named.set(session, new Set([delivery]))
    else others.add(delivery)
  }

  private unregister(session: Index, delivery: ForwardSender): void {
    const others = this.named.get(session)
    others?.delete(delivery)
    if (others?.size === 0) this.named.delete(session)
  }
}
