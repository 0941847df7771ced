/**
 * Brings numbered commands of a session to the leader, in order: all those of this node, or those of one request of a
 * client.
 *
 * A command gets its number when it is sent for the first time. From then on it may be in some log. So it is sent
 * again, under the same number, to every new leader and whenever the leader does not answer. It counts once.
 *
 * If the caller has given up, its command is no longer sent, and soon forgotten. Its number must not stay open, or
 * nothing behind it would count. So the number is withdrawn together with the next command.
 */
import * as Exit from "effect/Exit"
import type { Index, NodeId, Term } from "../../../engine/data/LogPosition.ts"
import { Busy, Unknown } from "../../../RaftError.ts"
import { Backoff } from "../../primitives/backoff.ts"
import { hasRoom, type Limits } from "../../primitives/batchLimits.ts"
import { mostBytesOf, Writer } from "../entryFormat.ts"
import * as SessionKey from "../sessions/sessionKey.ts"
import type { SessionTable } from "../sessions/sessionTable.ts"
import type { Commands, ForwardingMessage, LeaderAnswer } from "./forwardingMessages.ts"

/**
 * Gets the reply of the state machine and the place of the command in the log, or the reason why there is none: `Busy`
 * if the number of the command was withdrawn. The commands of a request share one receiver, so it also gets the `place`
 * of each.
 */
export type Receiver = (exit: Exit.Exit<unknown, Busy | Unknown>, index?: Index, place?: number) => void

/** A command for the leader. */
export interface ForwardedCommand {
  /** Undefined if the receiver only wants to know whether the number has counted, and it must not count any more. */
  readonly payload: Uint8Array | string | undefined
  /** Its place among the commands with which it has come. */
  readonly place?: number
  receiver: Receiver | undefined
  /** Some log may hold it. */
  isSent: boolean
}

/** The leader of a term. */
export interface Target {
  readonly id: NodeId
  readonly term: Term
}

/** Commands that a client has numbered. */
export interface ClientCommands {
  readonly key: Uint8Array
  readonly session: Index | undefined
  /** The number of the first command to add. Earlier ones that have not counted yet are withdrawn. */
  readonly next: number
}

export interface Options {
  readonly ledger: SessionTable
  /** Draws the random key of a new session: eight bytes. */
  readonly drawKey: () => Uint8Array
  /** Returns false if the message was certainly not sent. */
  readonly send: (to: NodeId, message: ForwardingMessage) => boolean
  /**
   * How long the leader may take for its first answer, in milliseconds. Then everything is sent again, and the time
   * doubles.
   */
  readonly patience: number
  /** How many bytes one message carries, unless a single command is larger. */
  readonly maxMessageBytes: number
  /** How many commands one message carries. */
  readonly maxEntriesPerMessage: number
}

/** The time for an answer doubles so often at most. */
const longestRow = 5

/** About how many bytes a short command has with its marks. */
const usualBytes = 64

export class ForwardSender {
  private readonly options: Options
  private readonly isOfClient: boolean
  private key: Uint8Array
  private session: Index | undefined
  /** In order. Their numbers follow each other, from `first` on. */
  private commands: Array<ForwardedCommand> = []
  private first = 1
  /** The next number to send or to withdraw. The commands of the numbers before `first` are forgotten. */
  private next = 1
  private target: Target | undefined
  /** Changes whenever this goes back to earlier numbers. Answers to what was sent before mean nothing then. */
  private round = 0
  private readonly patience: Backoff
  private readonly limits: Limits
  /** When to send again what was sent; infinity if the leader has taken everything. */
  private retryAt = Number.POSITIVE_INFINITY
  /** When to send again after the leader has asked for a pause. */
  private pausedUntil: number | undefined

  /** Begins a session of its own, or goes on with that of a client. */
  constructor(options: Options, ofClient?: ClientCommands) {
    this.options = options
    this.isOfClient = ofClient !== undefined
    this.key = ofClient?.key ?? options.drawKey()
    const { maxEntriesPerMessage, maxMessageBytes, patience } = options
    this.patience = new Backoff({ first: patience, longest: patience * 2 ** longestRow })
    this.limits = { count: maxEntriesPerMessage, bytes: maxMessageBytes }
    if (ofClient === undefined) return
    this.session = ofClient.session
    this.first = ofClient.next
  }

  /** The name of the session, once its entry was applied. */
  get name(): Index | undefined {
    return this.session
  }

  /** Leaves out a number. It is withdrawn with the next command. */
  skip(): void {
    this.commands.push({ payload: undefined, receiver: undefined, isSent: true })
  }

  /** Adds a command behind all others. */
  push(command: ForwardedCommand): void {
    this.commands.push(command)
  }

  /** Whether the leader of this term has everything in its log. */
  isTakenIn(term: Term): boolean {
    if (this.commands.length === 0) return true
    const hasSentAll = this.target?.term === term && this.next >= this.first + this.commands.length
    return hasSentAll && this.retryAt === Number.POSITIVE_INFINITY
  }

  /** Whether `flush` has nothing to do. */
  get isIdle(): boolean {
    return this.commands.length === 0 && this.retryAt === Number.POSITIVE_INFINITY
  }

  /** Whether this waits for the entry that opens its session. A client opens it before its first command. */
  get isOpening(): boolean {
    return this.session === undefined && (this.commands.length > 0 || this.isOfClient)
  }

  /** The next time at which `flush` has something to do without any other event. */
  get deadline(): number {
    if (this.commands.length === 0 && !this.isOpening) return Number.POSITIVE_INFINITY
    return Math.min(this.retryAt, this.pausedUntil ?? Number.POSITIVE_INFINITY)
  }

  /** Sends the commands that the leader does not have yet. */
  flush(now: number, target: Target | undefined): void {
    if (target?.term !== this.target?.term) this.turnTo(target)
    this.forgetGivenUp()
    // Numbers are withdrawn with the next command, and not before.
    if (this.commands.length === 0 && !this.isOpening) this.retryAt = Number.POSITIVE_INFINITY
    else if (target !== undefined && this.isOpen(now, target)) this.send(now, target)
  }

  private send(now: number, target: Target): void {
    if (now >= this.retryAt) {
      this.patience.failed(now)
      this.goBack(this.open)
    }
    if (this.pausedUntil !== undefined && now < this.pausedUntil) return
    this.pausedUntil = undefined
    for (let message = this.nextMessage(); message !== undefined; message = this.nextMessage()) {
      this.retryAt = Math.min(this.retryAt, now + this.patience.millis)
      if (!this.options.send(target.id, message)) return
      const place = this.next - this.first
      this.next = message.last + 1
      this.noteSent(place)
    }
  }

  /** Notes that some log may have the commands from `place` on that were sent last. */
  private noteSent(place: number): void {
    for (let at = Math.max(0, place); at < this.next - this.first; at++) {
      const command = this.commands[at]
      if (command?.receiver !== undefined) command.isSent = true
    }
  }

  /** The leader has answered. */
  answered(from: NodeId, now: number, answer: LeaderAnswer): void {
    const { next, round, session } = answer
    if (session !== this.session || from !== this.target?.id || round !== this.round) return
    if (answer._tag === "Wanted") {
      this.pausedUntil = now + answer.pause
      this.goBack(next)
      return
    }
    this.patience.succeeded()
    this.retryAt = next >= this.next ? Number.POSITIVE_INFINITY : now + this.patience.millis
  }

  /** The state machine has applied a command of the session. */
  applied(session: Index, number: number, reply: Exit.Exit<unknown>, index?: Index): void {
    if (session !== this.session) return
    this.deliver(this.commands[number - this.first], reply, index)
  }

  /** Drops the commands that the ledger is past. Call it after their replies were delivered. */
  release(): void {
    const { ledger } = this.options
    if (this.session === undefined) return
    const session = ledger.find(this.session)
    if (session === undefined) return this.beginAnew()
    let number = this.first
    for (const command of this.commands.splice(0, Math.max(0, session.next - number))) {
      const isOpen = command.receiver !== undefined
      if (isOpen) this.deliver(command, ledger.withdrawals.has(this.session, number) ? withdrawn : lost)
      number++
    }
    this.first = Math.max(this.first, session.next)
    this.next = Math.max(this.next, session.next)
  }

  /**
   * The ledger has forgotten the session, so nobody can tell which of the sent commands have counted. Their
   * callers get `Unknown`. The others go into a new session.
   */
  private beginAnew(): void {
    for (const command of this.commands) if (command.isSent) this.deliver(command, lost)
    this.commands = this.commands.filter(({ isSent }) => !isSent)
    this.session = undefined
    this.key = this.options.drawKey()
    this.first = 1
    this.next = 1
    this.retryAt = Number.POSITIVE_INFINITY
  }

  private deliver(command: ForwardedCommand | undefined, exit: Parameters<Receiver>[0], index?: Index): void {
    const receiver = command?.receiver
    if (command === undefined || receiver === undefined) return
    command.receiver = undefined
    receiver(exit, index, command.place)
  }

  private turnTo(target: Target | undefined): void {
    this.target = target
    this.patience.succeeded()
    this.pausedUntil = undefined
    this.goBack(this.open)
  }

  /** The first number that has not counted yet. */
  private get open(): number {
    return this.session === undefined ? 1 : this.options.ledger.find(this.session)?.next ?? 1
  }

  private goBack(next: number): void {
    this.next = Math.max(this.open, Math.min(next, this.next))
    this.round = (this.round + 1) % 2 ** 32
    this.retryAt = Number.POSITIVE_INFINITY
  }

  /** Whether this node knows its session. Otherwise asks the leader to open it. */
  private isOpen(now: number, target: Target): boolean {
    // A node may have sent nothing for so long that the cluster has forgotten its session.
    if (this.session !== undefined && this.options.ledger.find(this.session) === undefined) this.beginAnew()
    if (this.session !== undefined) return true
    this.session = this.options.ledger.named(SessionKey.toText(this.key))
    if (this.session !== undefined) {
      this.retryAt = Number.POSITIVE_INFINITY
      return true
    }
    if (this.retryAt < Number.POSITIVE_INFINITY && now < this.retryAt) return false
    if (this.retryAt < Number.POSITIVE_INFINITY) this.patience.failed(now)
    this.retryAt = now + this.patience.millis
    this.options.send(target.id, { _tag: "Open", key: this.key })
    return false
  }

  /**
   * Forgets the first commands if nobody waits for them. They would stay here as long as the state machine applies
   * nothing.
   */
  private forgetGivenUp(): void {
    const found = this.commands.findIndex(({ receiver }) => receiver !== undefined)
    const count = found < 0 ? this.commands.length : found
    this.commands.splice(0, count)
    this.first += count
  }

  /** Returns the next commands that fit into a message. */
  private nextMessage(): Commands | undefined {
    const { limits, session } = this
    if (session === undefined) return undefined
    const entries = new Writer(usualBytes * Math.min(limits.count, this.commands.length))
    let last = 0
    const first = this.next
    for (let place = Math.max(0, first - this.first); place < this.commands.length; place++) {
      const command = this.commands[place]
      const payload = command?.payload
      if (command === undefined || !hasRoom(limits, entries.count, entries.size, mostBytesOf(payload))) break
      const number = this.first + place
      if (command.receiver === undefined) continue
      if (number - 1 > Math.max(last, first - 1)) {
        entries.add({ numbered: { session, number: number - 1 }, isWithdrawn: true })
      }
      const numbered = { session, number }
      entries.add(payload === undefined ? { numbered, isWithdrawn: true } : { numbered, command: payload })
      last = number
    }
    if (last === 0) return undefined
    return { _tag: "Commands", session, round: this.round, first, last, ...entries.rows }
  }
}

const lost = Exit.fail(new Unknown({ position: undefined }))

/** How long a caller waits before it sends a withdrawn command again, in milliseconds. */
const retryAfter = 1000

/** The number of the command was withdrawn, so it did not happen. */
export const withdrawn = Exit.fail(
  new Busy({ retryAfter, reason: "the leader has refused the command, because some member does not know it" })
)
