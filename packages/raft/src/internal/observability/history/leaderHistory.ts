/**
 * Remembers who has led the cluster, and why each leader has taken the place of the one before.
 *
 * No node knows that alone. A leader that hands over knows why, and its successor knows how it came to stand for
 * election. So both tell the other members. These notes may be lost, and then some members do not know the reason.
 *
 * A node keeps the history in its `OperatorStore`. When it has started, it asks the others for the leaders that it has
 * missed.
 */
import type * as Clock from "effect/Clock"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Log from "../../../engine/data/Log.ts"
import { epochOf, type NodeId, type Term } from "../../../engine/data/LogPosition.ts"
import { isVoter, reachable } from "../../../engine/data/membership/Membership.ts"
import type { Handle, State } from "../../../engine/data/State.ts"
import * as Explain from "../../../engine/Explain.ts"
import type { Notes } from "../../../Transport.ts"
import type { OperatorStore } from "../../driver/health/operatorStore.ts"
import type { Current } from "../../driver/loop.ts"
import * as JsonChannel from "../../driver/peers/jsonChannel.ts"

/** A node that has begun to lead. */
export interface LeaderChange {
  readonly leader: NodeId
  readonly term: Term
  /** When the node that tells this has learnt of it, in milliseconds since 1970. */
  readonly since: number
  /** Why the leader before it has lost its place, in a sentence. Absent if the node that tells this does not know. */
  readonly reason?: string
}

/** How many leaders are remembered. */
const maxLeaders = 100

/** The longest reason, in characters. */
const maxLength = 300

const Reason = Schema.String.check(Schema.isMaxLength(maxLength))

const Change = Schema.Struct({
  leader: Schema.String,
  term: Schema.Natural,
  since: Schema.Finite,
  reason: Schema.optionalKey(Reason)
})

const Handover = Schema.Struct({ to: Schema.String, why: Reason })
const Message = Schema.Union([
  /** The sender leads, and has asked another member to take over. */
  Handover,
  /** The sender leads in this term. */
  Schema.Struct({ term: Schema.Natural, reason: Reason }),
  /** The sender has started, and asks for the leaders before this term. */
  Schema.Struct({ before: Schema.Natural }),
  /** The answer, oldest first. */
  Schema.Struct({ leaders: Schema.Array(Change).check(Schema.isMaxLength(maxLeaders)) })
])
const messages = JsonChannel.make<typeof Message.Type>(Message)
const decodeKept = Schema.decodeUnknownOption(Schema.Array(Change))

interface KnownHandover extends Schema.Schema.Type<typeof Handover> {
  readonly from: NodeId
  readonly at: number
}

export interface Options {
  readonly current: Current
  readonly clock: Clock.Clock
  readonly notes: Notes
  readonly record: Pick<OperatorStore, "read" | "writeLater">
  /** Why a caller of this node has asked for the transfer. */
  readonly whyOf: (request: Handle) => string | undefined
}

export class LeaderHistory {
  private readonly options: Options
  /** The leaders since this node has started. */
  private leaders: ReadonlyArray<LeaderChange> = []
  /** Those before. */
  private earlier: ReadonlyArray<LeaderChange>
  private handover: KnownHandover | undefined
  /** The newest leader that has told its reason. */
  private told: Omit<LeaderChange, "since"> | undefined
  /** Whether the leader has asked this node to stand for election. */
  private isAsked = false

  constructor(options: Options) {
    this.options = options
    this.earlier = Option.getOrElse(decodeKept(options.record.read("leaders")), () => [])
    options.notes.listen(this.receive)
  }

  /** The leaders that this node has seen, and those that others have told of, oldest first. */
  get all(): ReadonlyArray<LeaderChange> {
    const [first] = this.leaders
    const earlier = first === undefined ? this.earlier : this.earlier.filter(({ term }) => term < first.term)
    return [...earlier, ...this.leaders].slice(-maxLeaders)
  }

  /** Must be called after each turn of the loop. */
  onTurn(before: State, after: State): void {
    if (after.transfer !== before.transfer && after.transfer?.isAsked === true) this.tellHandover(after, after.transfer)
    if (before.term === after.term && before.leader === after.leader && before.role._tag === after.role._tag) return
    // Only a node that was asked stands without a pre-vote. That of a sole voter is over within the turn.
    const { voters } = Log.membership(after.log)
    if (after.role._tag === "Candidate") this.isAsked ||= before.role._tag === "Follower" && voters.length > 1
    else if (after.role._tag !== "Leader") this.isAsked = false
    const { leader, term } = after
    if (leader !== undefined && this.leaders.at(-1)?.term !== term) this.begin(after, leader)
  }

  private begin(state: State, leader: NodeId): void {
    const { id, term } = state
    const since = this.options.clock.currentTimeMillisUnsafe()
    const known = this.told?.term === term && this.told.leader === leader ? this.told.reason : undefined
    const reason = leader === id ? this.reasonToLead(state) : known ?? this.reasonOfHandover(state)
    if (this.leaders.length === 0) this.send(state, { before: term })
    this.leaders = [...this.leaders, { leader, term, since, ...(reason !== undefined && { reason }) }].slice(
      -maxLeaders
    )
    if (leader === id && reason !== undefined) this.send(state, { term, reason })
    this.keep()
  }

  /** Why this node has begun to lead. */
  private reasonToLead(state: State): string {
    const { heardLeaderAt, id, log, now, term } = state
    const last = this.leaders.at(-1)
    if (epochOf(term) > epochOf(last?.term ?? Log.lastTerm(log))) return "an operator has forced a membership"
    if (last === undefined) return "no leader was known"
    const { leader } = last
    const handover = this.reasonOfHandover(state)
    if (handover !== undefined) return handover
    if (this.isAsked) return `${leader} has handed over`
    if (leader === id) return `${id} had lost the lead, and has won the next election`
    if (!isVoter(Log.membership(log), leader)) return `${leader} does not vote any more`
    return `${leader} was silent for ${Math.round(now - heardLeaderAt)} ms`
  }

  /** Undefined if the last leader has not handed over, or has gone on after that. */
  private reasonOfHandover({ heardLeaderAt, settings }: State): string | undefined {
    const { handover } = this
    if (handover === undefined || handover.from !== this.leaders.at(-1)?.leader) return undefined
    if (heardLeaderAt > handover.at + settings.electionTimeout) return undefined
    return `${handover.from} has handed over to ${handover.to}, because ${handover.why}`
  }

  private tellHandover(state: State, { request, to }: NonNullable<State["transfer"]>): void {
    const why = (this.options.whyOf(request) ?? Explain.whyHandsOver(state)).slice(0, maxLength)
    this.handover = { from: state.id, at: state.now, to, why }
    this.send(state, { to, why })
  }

  private send({ id, log }: State, message: typeof Message.Type): void {
    for (const member of reachable(Log.membership(log))) if (member.id !== id) this.sendTo(member.id, message)
  }

  private sendTo(id: NodeId, message: typeof Message.Type): void {
    this.options.notes.send(id, messages.write(message))
  }

  private answer(to: NodeId, before: Term): void {
    const leaders = this.all.filter(({ term }) => term < before)
    if (leaders.length > 0) this.sendTo(to, { leaders })
  }

  /** Adds the leaders that this node has missed. */
  private learn(told: ReadonlyArray<LeaderChange>): void {
    const news = told.filter(({ term }) => !this.earlier.some((known) => known.term === term))
    this.earlier = [...this.earlier, ...news].sort((one, other) => one.term - other.term).slice(-maxLeaders)
    this.keep()
  }

  private keep(): void {
    this.options.record.writeLater({ leaders: this.all })
  }

  private readonly receive = (note: Uint8Array, from: NodeId, isClient: boolean): void => {
    if (isClient) return
    const message = messages.read(note)
    if (Option.isNone(message)) return
    if ("to" in message.value) {
      this.handover = { ...message.value, from, at: this.options.current.state.now }
      return
    }
    if ("before" in message.value) return this.answer(from, message.value.before)
    if ("leaders" in message.value) return this.learn(message.value.leaders)
    const told = { ...message.value, leader: from }
    this.told = told
    this.leaders = this.leaders.map((each) =>
      each.term === told.term && each.leader === from ? { ...each, ...told } : each
    )
    this.keep()
  }
}
