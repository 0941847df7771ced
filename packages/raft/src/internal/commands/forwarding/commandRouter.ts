/**
 * Forwards commands from any node to the leader. `LeaderEntries` says what the leader writes besides.
 *
 * Each node sends commands (`Sessions`). The leader also receives them (`ForwardReceiver`). No reply crosses the
 * network: the node that was asked applies the command itself, and so has the reply.
 *
 * The log may hold sessions and times only behind a membership with `format: 1` (`LogFormatUpgrade`). Until then
 * followers keep commands for up to an election timeout, and then refuse them. They refuse them at once if the
 * transport carries no notes.
 */
import type * as Clock from "effect/Clock"
import type { Input } from "../../../engine/data/Input.ts"
import * as Log from "../../../engine/data/Log.ts"
import type { Index, LogPosition, NodeId, Term } from "../../../engine/data/LogPosition.ts"
import { isWitness, type Membership } from "../../../engine/data/membership/Membership.ts"
import { type Handle, isLeader, type State } from "../../../engine/data/State.ts"
import * as Engine from "../../../engine/Engine.ts"
import type { Entries } from "../../../Entries.ts"
import type { Notes } from "../../../Transport.ts"
import type { CommandSource, Decision } from "../../driver/commandSource.ts"
import { type Destination, referralOf, type Route } from "../../driver/requests/leaderRouting.ts"
import type { Admission } from "../admission.ts"
import { type Rows, stamp } from "../entryFormat.ts"
import type { Proposals } from "../proposals.ts"
import type { Answered } from "../sessions/deduplicate.ts"
import { Sessions } from "../sessions/sessions.ts"
import type { SessionTable } from "../sessions/sessionTable.ts"
import { ClusterTime } from "../time/clusterTime.ts"
import { LeaderEntries } from "../time/leaderEntries.ts"
import { decode, encode, type ForwardingMessage, type LeaderAnswer } from "./forwardingMessages.ts"
import { ForwardReceiver } from "./forwardReceiver.ts"
import type { Options as Sending, Target } from "./forwardSender.ts"

export interface Options {
  readonly id: NodeId
  readonly clock: Clock.Clock
  readonly ledger: SessionTable
  readonly notes: Notes
  /** Whether this node forwards commands to the leader. While it leads, it accepts those of other nodes in any case. */
  readonly isOn: boolean
  readonly drawKey: () => Uint8Array
  readonly proposals: Proposals
  /** The abilities that all members have, this node included; see `StateMachine.abilities`. */
  readonly common: () => ReadonlyArray<string>
  readonly wake: () => void
  readonly door: Pick<Admission, "isOpenFor" | "refusalOf">
  readonly checksCommands: (node: NodeId) => boolean
  readonly limits: {
    readonly electionTimeout: number
    readonly heartbeatInterval: number
    readonly maxMessageBytes: number
    readonly maxEntriesPerMessage: number
    readonly maxRequestBytes: number
  }
}

/** Whether the log may hold sessions and times. */
export const hasSessions = ({ log }: State): boolean => (Log.membership(log).format ?? 0) >= 1

/** Where commands are sent. */
const targetOf = (state: State): Target | undefined =>
  state.leader === undefined || !hasSessions(state) ? undefined : { id: state.leader, term: state.term }

const never = Number.POSITIVE_INFINITY

const none: ReadonlyArray<Input> = []
const noRows: Rows = { bytes: new Uint8Array(0), ends: [] }

export class CommandRouter implements CommandSource {
  private readonly options: Options
  readonly clients: Sessions
  private readonly intake: ForwardReceiver
  private readonly time: ClusterTime
  private answers: Array<readonly [from: NodeId, answer: LeaderAnswer]> = []
  /** Whether this node leads, and has sent itself commands since `collect` was called. */
  private hasOwn = false
  /** The membership that `isWitness` has last looked at, and whether this node is a witness in it. */
  private membership: Membership | undefined
  private isWitnessThere = false
  /** When this node first knew a leader. */
  private metLeaderAt = never
  /** The term in which this node could add commands to the log when `collect` was called last. */
  private collectedIn: Term | undefined
  private readonly marks: LeaderEntries
  private lastHandle: Handle = 0
  /** The commands of this node's own callers that the engine was given last. */
  private own: (Rows & { readonly handle: Handle }) | undefined

  constructor(options: Options) {
    const { clock, drawKey, ledger, limits, notes } = options
    this.options = options
    this.time = new ClusterTime(clock)
    this.marks = new LeaderEntries(options)
    const sending: Sending = {
      ledger,
      drawKey,
      send: (to, message) => this.send(to, message),
      patience: 2 * limits.heartbeatInterval,
      maxMessageBytes: limits.maxMessageBytes,
      maxEntriesPerMessage: limits.maxEntriesPerMessage
    }
    this.clients = new Sessions(sending)
    this.intake = new ForwardReceiver({
      id: options.id,
      ledger,
      nextHandle: () => ++this.lastHandle,
      maxBytes: limits.maxRequestBytes,
      maxBatchBytes: limits.maxMessageBytes,
      maxBatchEntries: limits.maxEntriesPerMessage,
      pause: limits.heartbeatInterval,
      answer: (to, answer) => void this.send(to, answer),
      door: options.door,
      checksCommands: options.checksCommands
    })
    notes.listen((bytes, from, isClient) => {
      const message = isClient ? undefined : decode(bytes)
      if (message === undefined) return
      this.hear(from, message)
      // That the leader has taken commands only saves a repetition, so the next turn is early enough.
      if (message._tag !== "Taken") options.wake()
    })
  }

  /** Tells where commands go now. */
  destination(now: number, state: State): Destination {
    const forwards = this.options.isOn && !this.isWitness(state)
    const referral = referralOf(state)
    const waits = referral.isAwaited || (isLeader(state) && !Engine.takesCommands(state))
    return { ...referral, route: waits ? "wait" : forwards ? this.route(now, state) : "engine" }
  }

  private isWitness({ id, log }: State): boolean {
    const membership = Log.membership(log)
    if (membership !== this.membership) {
      this.membership = membership
      this.isWitnessThere = isWitness(membership, id)
    }
    return this.isWitnessThere
  }

  private route(now: number, state: State): Route {
    const { leader, term } = state
    if (leader === undefined) return "engine"
    this.metLeaderAt = Math.min(this.metLeaderAt, now)
    // The log of the new leader decides which of the earlier commands happen. The others go first.
    if (this.options.proposals.isUndecided(term)) return "wait"
    // A leader adds its own commands without numbers. First it adds those that it had sent to earlier leaders.
    if (isLeader(state)) return this.clients.isTakenIn(term) ? "engine" : "leader"
    if (hasSessions(state)) return this.options.notes.isReadBy?.(leader) === false ? "engine" : "leader"
    // In a new cluster, one of the first entries allows sessions. So commands wait a short time for it.
    return now < this.sessionsDeadline ? "wait" : "engine"
  }

  /** How long commands wait for the log to have sessions. */
  private get sessionsDeadline(): number {
    return this.metLeaderAt + this.options.limits.electionTimeout
  }

  /**
   * The time that this node writes beside commands. Undefined if it cannot tell the time, or if the log has it already.
   */
  stamp(now: number, state: State): number | undefined {
    const time = this.timeNow(now, state)
    return time !== undefined && time > this.options.ledger.now ? time : undefined
  }

  private timeNow(now: number, state: State): number | undefined {
    return hasSessions(state)
      ? this.time.now({ term: this.readyTerm(state), silence: now - state.heardLeaderAt })
      : undefined
  }

  /** Whether `collect` may have something to do. */
  private hasNews(state: State): boolean {
    return this.options.proposals.isWaiting || this.intake.hasArrivals || (isLeader(state) && this.clients.hasNews)
      || this.readyTerm(state) !== this.collectedIn || this.marks.isAny
  }

  collect(now: number, state: State): ReadonlyArray<Input> {
    // In half of all turns, the loop only hears that the disk has written something.
    if (!this.hasNews(state)) return none
    const time = this.stamp(now, state)
    const others = this.ofOthers(now, state, time)
    const own = this.ofCallers(now, state, time)
    return others === undefined ? own : [others, ...own]
  }

  /** Returns what this node is to add to its log beside its own commands. `time` comes from `stamp`. */
  private ofOthers(now: number, state: State, time: number | undefined): Input | undefined {
    // What clients have asked of the leader comes into its log in the same turn.
    if (isLeader(state) && this.clients.hasNews) this.clients.flush(now, targetOf(state))
    this.hasOwn = false
    const term = this.readyTerm(state)
    this.collectedIn = term
    const marks = term === undefined || !hasSessions(state) ? [] : this.marks.next(now, time)
    return this.intake.collect(now, { isLeader: state.role._tag === "Leader", term, time, marks })
  }

  /** Returns the commands of callers for the engine, or lets the session of this node send them. */
  private ofCallers(now: number, state: State, time: number | undefined): ReadonlyArray<Input> {
    const { proposals } = this.options
    if (!proposals.isWaiting) return none
    proposals.begin(now)
    const { route } = this.destination(now, state)
    if (route === "leader") proposals.forward(this.clients)
    const rows = route === "engine" ? proposals.take() : undefined
    if (rows === undefined) return none
    const handle = ++this.lastHandle
    this.own = { ...time === undefined ? rows : stamp(rows, time), handle }
    const { bytes, ends } = this.own
    return [{ _tag: "Propose", now, batch: handle, count: ends.length, bytes: bytes.length }]
  }

  entries(batch: Handle, first: Index, term: Term): Entries {
    const { bytes, ends } = this.intake.entries(batch) ?? this.own ?? noRows
    return { first, runs: [{ start: first, term }], bytes, ends }
  }

  decided(decision: Decision, now: number, state: State): void {
    const { intake, options: { proposals } } = this
    const isOwn = decision.batch === this.own?.handle
    if (decision._tag === "Accepted") return isOwn ? proposals.accepted(decision) : intake.accepted()
    return isOwn ? proposals.refused(decision, this.destination(now, state)) : intake.refused()
  }

  endTurn(now: number, state: State): void {
    const { proposals } = this.options
    this.flush(now, state)
    if (now >= proposals.callers.expiry) proposals.expire(now, state)
    // Commands that have waited for a leader are handed over in the next turn.
    const isDue = proposals.isWaiting && this.destination(now, state).route !== "wait"
    // So is what other nodes have sent, and what a leader writes itself, once this node may take commands.
    const hasMore = this.intake.hasArrivals || this.marks.isAny
    if (isDue || (hasMore && this.readyTerm(state) !== this.collectedIn)) this.options.wake()
  }

  /** Handles the answers of the leader and sends waiting commands, after each turn. */
  private flush(now: number, state: State): void {
    if (state.leader !== undefined) this.metLeaderAt = Math.min(this.metLeaderAt, now)
    if (this.answers.length > 0) this.hearAnswers(now)
    if (this.intake.hasMore) this.options.wake()
    // The usual case on a leader. With few clients, each command has a turn of its own.
    if (this.clients.isIdle) return
    this.clients.flush(now, targetOf(state))
    if (this.hasOwn) this.options.wake()
  }

  private hearAnswers(now: number): void {
    const { answers } = this
    this.answers = []
    for (const [from, answer] of answers) this.clients.answered(from, now, answer)
  }

  /** The next time at which this node has something to send or to decide without any other event. */
  deadline(now: number, state: State): number {
    const sessions = now < this.sessionsDeadline ? this.sessionsDeadline : never
    const isAlone = isLeader(state) && state.role.progress.length === 0
    const time = this.marks.due === never ? undefined : this.timeNow(now, state)
    return Math.min(
      this.callers.expiry,
      this.clients.deadline,
      sessions,
      isAlone ? this.marks.loneDeadline(now) : never,
      time === undefined ? never : this.marks.tickAt(now, time)
    )
  }

  /** The ledger has a later time. */
  timeAdvanced(time: number, now: number): void {
    this.time.advance(time)
    this.marks.toldAt = now
  }

  /** Records when the state next changes by itself, on the clock of the cluster. */
  setDue(time: number): void {
    if (time < this.marks.due) this.options.wake()
    this.marks.due = time
  }

  /** The state machine has applied entries up to `last`, and the ledger has counted these commands among them. */
  applied({ commands, replies, sent }: Answered, last: LogPosition): void {
    this.options.proposals.applied(commands, replies, last)
    for (const series of sent) {
      // The replies end before a command that this release cannot apply.
      const answered = replies.slice(series.place, series.place + series.count)
      if (answered.length > 0) this.clients.applied(series, answered)
    }
    this.release(false)
  }

  private release(isRestored: boolean): void {
    if (!this.clients.isIdle && this.clients.release(isRestored)) this.options.wake()
  }

  /** A snapshot has replaced the state and the ledger. */
  restored(index: Index, now: number): void {
    this.timeAdvanced(this.options.ledger.now, now)
    this.options.proposals.restored(index)
    this.release(true)
  }

  get callers(): Proposals["callers"] {
    return this.options.proposals.callers
  }

  /** The term in which this node leads, while it may take commands. */
  private readyTerm(state: State): Term | undefined {
    return Engine.takesCommands(state) ? state.term : undefined
  }

  private hear(from: NodeId, message: ForwardingMessage): void {
    if (message._tag === "Taken" || message._tag === "Wanted") this.answers.push([from, message])
    else this.intake.receive(from, message)
  }

  private send(to: NodeId, message: ForwardingMessage): boolean {
    if (to !== this.options.id) return this.options.notes.send(to, encode(message))
    this.hear(to, message)
    // Answers are heard at the end of the same turn.
    if (message._tag === "Open" || message._tag === "Commands") this.hasOwn = true
    return true
  }
}
