/**
 * The sessions that send commands through this node: one for all local callers, and one for each remote client.
 *
 * A remote client assigns its own sequence numbers and may send commands to any member. The member forwards them to the
 * leader like local commands, and responds once its own state machine has applied them. If the member does not respond,
 * the client retries at another member with the same sequence numbers. The session table applies each number only once,
 * and every member caches recent replies of all clients for such retries.
 *
 * The node's session has one `ForwardSender`. A client's session has one per pending request.
 */
import type { Index, NodeId, Term } from "../../../engine/data/LogPosition.ts"
import { ofReply } from "../commandResult.ts"
import type { Series } from "../sessions/deduplicate.ts"
import { ReplyCache } from "../sessions/replyCache.ts"
import * as SessionKey from "../sessions/sessionKey.ts"
import type { LeaderResponse } from "./forwardingMessages.ts"
import {
  cancelled,
  type ForwardedCommand,
  ForwardSender,
  type Options,
  type Receiver,
  type Target
} from "./forwardSender.ts"

/** The commands of one request, with consecutive sequence numbers. */
export interface CommandRequest {
  readonly key: Uint8Array
  /** The session ID; undefined if the client does not have it yet. */
  readonly session: Index | undefined
  /** The sequence number of the first command. Earlier unapplied numbers are cancelled. */
  readonly first: number
  /** Set if the request is pipelined: the oldest number that the client awaits. No earlier number is then cancelled. */
  readonly awaits?: number | undefined
  /** An undefined element cancels its sequence number, for example because the payload was invalid. */
  readonly commands: ReadonlyArray<ForwardedCommand["payload"]>
  /**
   * Whether to report outcomes for the cancelled sequence numbers too. An earlier attempt may have applied their
   * commands.
   */
  readonly isInDoubt?: boolean
  /** Called once the session is in the session table. */
  readonly opened?: () => void
}

/** A command's reply or error. Undefined if this member does not have the reply; another member may have it. */
export type Outcome = Parameters<Receiver>[0] | undefined

/**
 * The first byte of a node's session key. Replies in a node's session are never requested from another member, so they
 * are not cached.
 */
export const nodeKeyPrefix = 0

const never = Number.POSITIVE_INFINITY

/**
 * Manages the senders of all sessions. The set `open` holds each sender from its first command to its last reply. Each
 * of these senders is also in either `opening` or `bySession`. The other sets are work lists that avoid scanning all of
 * `open`.
 */
export class Sessions {
  private readonly options: Options
  /** The sender for local callers' commands. */
  private readonly own: ForwardSender
  /** All senders that have commands in flight or are waiting for their session. */
  private readonly open = new Set<ForwardSender>()
  /** Senders whose session is not in the session table yet, each with its `opened` callback. */
  private readonly opening = new Map<ForwardSender, CommandRequest["opened"]>()
  /** Senders whose session is in the session table, by session ID. */
  private readonly bySession = new Map<Index, Set<ForwardSender>>()
  /** Senders that may have something to send: new ones, and those with a response from the leader. */
  private readonly fresh = new Set<ForwardSender>()
  /** Senders that may have commands to release, because commands of their session were just applied. */
  private readonly changed = new Set<ForwardSender>()
  /** Senders that wait for a cancellation. A cancellation has no reply, so every `release` checks these senders. */
  private readonly inDoubt = new Set<ForwardSender>()
  private replies = new ReplyCache()
  private target: Target | undefined
  /** The next time at which `flush` needs a timer wakeup. */
  deadline = never

  constructor(options: Options) {
    this.options = options
    this.own = new ForwardSender(options)
  }

  /** Queues a local caller's command. */
  push(command: ForwardedCommand): void {
    this.own.push(command)
    this.open.add(this.own)
    this.fresh.add(this.own)
    if (this.own.sessionId === undefined) this.opening.set(this.own, undefined)
  }

  /** Whether the leader of this term has all local callers' commands in its log. */
  isAcknowledgedIn(term: Term): boolean {
    return this.own.isAcknowledgedIn(term)
  }

  /**
   * Forwards commands to the leader, and calls `receive` with the offset and outcome of each. Returns a function that
   * abandons the commands, or undefined if the session has been evicted.
   */
  submit(request: CommandRequest, receive: (offset: number, outcome: Outcome) => void): (() => void) | undefined {
    const { awaits, commands, first, isInDoubt = false, key } = request
    const { sessionTable } = this.options
    const session = request.session ?? sessionTable.idOf(SessionKey.toHex(key))
    const known = session === undefined ? undefined : sessionTable.find(session)
    if (request.session !== undefined && known?.key !== SessionKey.toHex(key)) return undefined
    const next = known?.next ?? 1
    if (session !== undefined) this.replies.dropBefore(session, awaits ?? first)
    const isPipelined = awaits !== undefined
    const sender = new ForwardSender(this.options, { key, session, next: Math.max(first, next), isPipelined })
    const receiver: Receiver = (exit, _, offset = 0) => receive(offset, exit)
    commands.forEach((command, offset) => {
      const number = first + offset
      if (command === undefined && !isInDoubt) return number >= next ? sender.skip() : undefined
      if (number < next) return receive(offset, this.outcomeOf(session ?? 0, number))
      sender.push({ payload: command, offset, isSent: false, receiver })
      if (command === undefined) this.inDoubt.add(sender)
    })
    this.open.add(sender)
    this.fresh.add(sender)
    if (session === undefined) this.opening.set(sender, request.opened)
    else {
      this.register(session, sender)
      request.opened?.()
    }
    return () => this.remove(sender)
  }

  /** The outcome of a command that is already applied or cancelled. */
  private outcomeOf(session: Index, number: number): Outcome {
    const isCancelled = this.options.sessionTable.cancellations.has(session, number)
    return this.replies.find(session, number) ?? (isCancelled ? cancelled : undefined)
  }

  /** Whether there are no requests, so that `flush` and `release` have nothing to do. */
  get isIdle(): boolean {
    return this.open.size === 0
  }

  /** Whether there are new requests, or responses from the leader. */
  get hasWork(): boolean {
    return this.fresh.size > 0
  }

  /** Sends the commands that the leader does not have yet. */
  flush(now: number, target: Target | undefined): void {
    const isAll = target?.term !== this.target?.term || now >= this.deadline
    this.target = target
    if (isAll) this.deadline = never
    // Optimization: visit only the senders that may have work.
    for (const sender of isAll ? this.open : this.fresh) {
      const { sessionId } = sender
      sender.flush(now, target)
      if (sender.sessionId !== sessionId) this.leave(sessionId, sender)
      if (sender.sessionId !== undefined) this.opened(sender, sender.sessionId)
      this.deadline = Math.min(this.deadline, sender.deadline)
    }
    this.fresh.clear()
    if (this.own.isIdle) this.remove(this.own)
  }

  /** Handles a response from the leader. */
  onResponse(from: NodeId, now: number, response: LeaderResponse): void {
    for (const sender of this.bySession.get(response.session) ?? []) {
      sender.onResponse(from, now, response)
      this.fresh.add(sender)
    }
  }

  clearReplies(): void {
    this.replies = new ReplyCache()
  }

  /** Caches and delivers the replies to an applied series of commands. */
  applied({ index, number, session }: Omit<Series, "count" | "offset">, replies: ReadonlyArray<unknown>): void {
    if (this.options.sessionTable.find(session)?.key.startsWith("00") !== true) {
      this.replies.add(session, number, replies)
    }
    for (const sender of this.bySession.get(session) ?? []) {
      // Add the sender first: the last reply ends the request, and `remove` then deletes the sender from all sets.
      this.changed.add(sender)
      replies.forEach((reply, offset) => sender.applied(session, number + offset, ofReply(reply), index + offset))
    }
  }

  /**
   * Drops the commands that the session table records as applied or cancelled. Call it after applying commands or
   * restoring a snapshot. Returns whether there is something to send.
   */
  release(isRestored: boolean): boolean {
    const { inDoubt, own } = this
    for (const sender of inDoubt) this.changed.add(sender)
    // Always check the local sender, because the leader may have cancelled some of its commands.
    if (this.open.has(own)) this.changed.add(own)
    // Optimization: visit only the senders that may have work.
    for (const sender of isRestored ? this.open : this.changed) {
      const { sessionId } = sender
      sender.release()
      if (sender.sessionId !== sessionId) this.leave(sessionId, sender)
    }
    // Optimization: clear the set, so that the next call skips these senders.
    this.changed.clear()
    for (const sender of this.opening.keys()) this.fresh.add(sender)
    return this.fresh.size > 0
  }

  private remove(sender: ForwardSender): void {
    for (const each of [this.open, this.fresh, this.opening, this.changed, this.inDoubt]) each.delete(sender)
    if (this.isIdle) this.deadline = never
    if (sender.sessionId !== undefined) this.unregister(sender.sessionId, sender)
  }

  /** Unregisters a sender after the session table has evicted its session. */
  private leave(session: Index | undefined, sender: ForwardSender): void {
    if (session === undefined) return
    this.unregister(session, sender)
    // Wait for a new session, unless the sender's last reply has already ended its request.
    if (sender.sessionId === undefined && this.open.has(sender)) this.opening.set(sender, undefined)
  }

  private opened(sender: ForwardSender, session: Index): void {
    const opened = this.opening.get(sender)
    this.register(session, sender)
    // Deliver any cached replies. The client may already have sent these commands through another member.
    if (this.opening.delete(sender) && sender !== this.own) {
      this.replies.each(session, (number, reply) => sender.applied(session, number, reply))
      sender.release()
    }
    opened?.()
  }

  private register(session: Index, sender: ForwardSender): void {
    const others = this.bySession.get(session)
    if (others === undefined) this.bySession.set(session, new Set([sender]))
    else others.add(sender)
  }

  private unregister(session: Index, sender: ForwardSender): void {
    const others = this.bySession.get(session)
    others?.delete(sender)
    if (others?.size === 0) this.bySession.delete(session)
  }
}
