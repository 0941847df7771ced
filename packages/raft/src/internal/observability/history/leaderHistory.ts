/**
 * The leader history: the cluster's leaders, and the reason for each change of leader.
 *
 * No single node has all of this information. Only the old leader knows why it transferred leadership, and only the new
 * leader knows why it started an election. Each broadcasts its reason. These messages may be lost, in which case some
 * members lack the reason.
 *
 * The history is persisted in the `OperatorStore`. After startup, a node queries its peers for the leader changes that
 * it missed.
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
import type { OperatorStore } from "../../alarms/operatorStore.ts"
import type { Current } from "../../driver/engineState.ts"
import * as JsonChannel from "../../primitives/jsonChannel.ts"

/** A change of leader. */
export interface LeaderChange {
  readonly leader: NodeId
  readonly term: Term
  /** When the reporting node observed the change, in milliseconds since the Unix epoch. */
  readonly since: number
  /** Why the previous leader was replaced, in human-readable form. Absent if unknown to the reporting node. */
  readonly reason?: string
}

const maxLeaders = 100

/** The maximum length of a reason, in characters. */
const maxLength = 300

const Reason = Schema.String.check(Schema.isMaxLength(maxLength))

const Change = Schema.Struct({
  leader: Schema.String,
  term: Schema.Natural,
  since: Schema.Finite,
  reason: Schema.optionalKey(Reason)
})

const Transfer = Schema.Struct({ to: Schema.String, why: Reason })
const Message = Schema.Union([
  /** The sender is the leader and is transferring leadership. */
  Transfer,
  /** The sender is the leader of this term. */
  Schema.Struct({ term: Schema.Natural, reason: Reason }),
  /** The sender has started, and requests the leaders before this term. */
  Schema.Struct({ before: Schema.Natural }),
  /** The response to that request, oldest first. */
  Schema.Struct({ leaders: Schema.Array(Change).check(Schema.isMaxLength(maxLeaders)) })
])
const messages = JsonChannel.make<typeof Message.Type>(Message)
const decodeStored = Schema.decodeUnknownOption(Schema.Array(Change))

interface KnownTransfer extends Schema.Schema.Type<typeof Transfer> {
  readonly from: NodeId
  readonly at: number
}

export interface Options {
  readonly current: Current
  readonly clock: Clock.Clock
  readonly notes: Notes
  readonly record: Pick<OperatorStore, "read" | "writeLater">
  /** The reason that a local caller gave for a transfer. */
  readonly transferReasonOf: (request: Handle) => string | undefined
}

export class LeaderHistory {
  private readonly options: Options
  /** The leaders since this node started. */
  private leaders: ReadonlyArray<LeaderChange> = []
  /** The leaders before this node started. */
  private earlier: ReadonlyArray<LeaderChange>
  private transfer: KnownTransfer | undefined
  /** The latest reason that a leader has broadcast. */
  private reported: Omit<LeaderChange, "since"> | undefined
  /** Whether this node started its election as the target of a leadership transfer. */
  private isTransferTarget = false

  constructor(options: Options) {
    this.options = options
    this.earlier = Option.getOrElse(decodeStored(options.record.read("leaders")), () => [])
    options.notes.listen(this.receive)
  }

  /** The leaders that this node has observed or received from peers, oldest first. */
  get all(): ReadonlyArray<LeaderChange> {
    const [first] = this.leaders
    const earlier = first === undefined ? this.earlier : this.earlier.filter(({ term }) => term < first.term)
    return [...earlier, ...this.leaders].slice(-maxLeaders)
  }

  /** Must be called after each loop iteration. */
  onIteration(before: State, after: State): void {
    if (after.transfer !== before.transfer && after.transfer?.isAsked === true) {
      this.broadcastTransfer(after, after.transfer)
    }
    if (before.term === after.term && before.leader === after.leader && before.role._tag === after.role._tag) return
    // Only a transfer target skips the pre-vote and goes straight from follower to candidate. A sole voter looks the
    // same, because its pre-vote completes within one iteration, so exclude that case.
    const { voters } = Log.membership(after.log)
    if (after.role._tag === "Candidate") this.isTransferTarget ||= before.role._tag === "Follower" && voters.length > 1
    else if (after.role._tag !== "Leader") this.isTransferTarget = false
    const { leader, term } = after
    if (leader !== undefined && this.leaders.at(-1)?.term !== term) this.recordLeader(after, leader)
  }

  private recordLeader(state: State, leader: NodeId): void {
    const { id, term } = state
    const since = this.options.clock.currentTimeMillisUnsafe()
    const known = this.reported?.term === term && this.reported.leader === leader ? this.reported.reason : undefined
    const fullReason = leader === id ? this.electionReason(state) : known ?? this.transferReason(state)
    const reason = fullReason?.slice(0, maxLength)
    // If this leader was recorded before a restart, keep the stored time and reason.
    const stored = this.earlier.find((each) => each.term === term && each.leader === leader)
    const change = { leader, term, since, ...(reason !== undefined && { reason }), ...stored }
    if (this.leaders.length === 0) this.send(state, { before: term })
    this.leaders = [...this.leaders, change].slice(-maxLeaders)
    if (leader === id && reason !== undefined) this.send(state, { term, reason })
    this.persist()
  }

  /** Why this node became the leader. */
  private electionReason(state: State): string {
    const { heardLeaderAt, id, log, now, term } = state
    const last = this.leaders.at(-1)
    if (epochOf(term) > epochOf(last?.term ?? Log.lastTerm(log))) return "an operator forced a new membership"
    if (last === undefined) return "no leader was known"
    const { leader } = last
    const transfer = this.transferReason(state)
    if (transfer !== undefined) return transfer
    if (this.isTransferTarget) return `${leader} transferred leadership`
    if (leader === id) return `${id} lost leadership and won the next election`
    if (!isVoter(Log.membership(log), leader)) return `${leader} is no longer a voter`
    return `no contact with ${leader} for ${Math.round(now - heardLeaderAt)} ms`
  }

  /** Describes the previous leader's leadership transfer. Undefined if there was no transfer, or if it failed. */
  private transferReason({ heardLeaderAt, leader, settings }: State): string | undefined {
    const { transfer } = this
    if (transfer === undefined || transfer.from !== this.leaders.at(-1)?.leader) return undefined
    if (leader === transfer.from || heardLeaderAt > transfer.at + settings.electionTimeout) return undefined
    return `${transfer.from} transferred leadership to ${transfer.to}, because ${transfer.why}`
  }

  private broadcastTransfer(state: State, { request, to }: NonNullable<State["transfer"]>): void {
    const why = (this.options.transferReasonOf(request) ?? Explain.whyHandsOver(state)).slice(0, maxLength)
    this.transfer = { from: state.id, at: state.now, to, why }
    this.send(state, { to, why })
  }

  private send({ id, log }: State, message: typeof Message.Type): void {
    for (const member of reachable(Log.membership(log))) if (member.id !== id) this.sendTo(member.id, message)
  }

  private sendTo(id: NodeId, message: typeof Message.Type): void {
    this.options.notes.send(id, messages.write(message))
  }

  private sendLeadersBefore(to: NodeId, before: Term): void {
    const leaders = this.all.filter(({ term }) => term < before)
    if (leaders.length > 0) this.sendTo(to, { leaders })
  }

  /** Merges the leaders that this node missed. */
  private merge(reported: ReadonlyArray<LeaderChange>): void {
    const added = reported.filter(({ term }) => !this.earlier.some((known) => known.term === term))
    this.earlier = [...this.earlier, ...added].sort((one, other) => one.term - other.term).slice(-maxLeaders)
    this.persist()
  }

  private persist(): void {
    this.options.record.writeLater({ leaders: this.all })
  }

  private readonly receive = (bytes: Uint8Array, from: NodeId, isClient: boolean): void => {
    if (isClient) return
    const message = messages.read(bytes)
    if (Option.isNone(message)) return
    if ("to" in message.value) {
      this.transfer = { ...message.value, from, at: this.options.current.state.now }
      return
    }
    if ("before" in message.value) return this.sendLeadersBefore(from, message.value.before)
    if ("leaders" in message.value) return this.merge(message.value.leaders)
    const reported = { ...message.value, leader: from }
    this.reported = reported
    this.leaders = this.leaders.map((each) =>
      each.term === reported.term && each.leader === from ? { ...each, ...reported } : each
    )
    this.persist()
  }
}
