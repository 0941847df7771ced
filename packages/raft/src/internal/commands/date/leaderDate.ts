/**
 * Decides which dates a leader logs in one term.
 *
 * The date continues from the log, and moves only as far as a majority of the voters' clocks demands. Suppose that n1
 * is down, and that the clock of n2 is a year ahead. Any date between the clocks of n3 and n2 is then possible, so the
 * date follows n3 forward, and n2 expires nothing.
 */
import type { Index, NodeId } from "../../../engine/data/LogPosition.ts"
import { type Bounds, clamp, ClockVote, tolerance } from "./clockVote.ts"
import { askInterval, type Message, type WrongClock } from "./dateMessages.ts"
import type { ConfirmedDate } from "./followerDate.ts"

export interface Options {
  readonly id: NodeId
  /** The voters whose clocks this node can read. */
  readonly voters: () => ReadonlyArray<NodeId>
  /** The offset of the latest applied date entry. */
  readonly loggedOffset: () => number | undefined
  readonly send: (to: NodeId, message: Message) => void
  readonly limits: { readonly electionTimeout: number; readonly heartbeatInterval: number }
}

/** The offset to log before any other entry, "wait" if nothing may be logged yet, or undefined if the log is right. */
export type Step = number | "wait" | undefined

type Stage =
  /** The date may be far off, as after an outage. */
  | { readonly _tag: "Unsure"; readonly since: number }
  /** A vote has decided the date, but its entry is not in the log yet. */
  | { readonly _tag: "Correcting" }
  /** `bounds` is the result that has confirmed the date. */
  | { readonly _tag: "Confirmed"; readonly date: ConfirmedDate; readonly bounds: Bounds | undefined }

/**
 * A round repeats its question until a vote is decisive. Each repetition is a vote of its own, because a clock that was
 * wrong at the previous one may have been corrected since.
 */
interface Round {
  /** The votes by the time of their question. */
  readonly votes: Map<number, ClockVote>
  /** The vote that counts. */
  vote: ClockVote
  readonly startedAt: number
  askedAt: number
}

export class LeaderDate {
  readonly _tag = "Leader"
  private readonly options: Options
  private stage: Stage
  private round: Round | undefined
  private nextRoundAt = Number.NEGATIVE_INFINITY
  /** The latest date entry of this term. */
  private appended: { readonly index: Index; readonly offset: number } | undefined
  private wrongClocks: ReadonlyArray<WrongClock> = []

  constructor(options: Options, now: number) {
    this.options = options
    this.stage = { _tag: "Unsure", since: now }
  }

  get confirmed(): ConfirmedDate | undefined {
    return this.stage._tag === "Confirmed" ? this.stage.date : undefined
  }

  /** Holds all entries until a new vote, because this machine may have slept while its monotonic clock stood still. */
  doubt(now: number): void {
    this.stage = { _tag: "Unsure", since: now }
    this.voteAgain()
  }

  voteAgain(): void {
    this.nextRoundAt = Number.NEGATIVE_INFINITY
  }

  /** Starts a vote if one is due, and asks for the clocks until the vote is decisive. */
  poll(now: number, wallLead: number): void {
    const { id, limits, send } = this.options
    if (this.round === undefined || now >= this.nextRoundAt) {
      const vote = this.newVote(wallLead)
      this.round = { votes: new Map(), vote, startedAt: now, askedAt: Number.NEGATIVE_INFINITY }
      this.nextRoundAt = now + askInterval
    }
    const { askedAt, vote, votes } = this.round
    if (vote.isDecisive || now - askedAt < limits.heartbeatInterval) return
    this.round.askedAt = now
    const next = this.newVote(wallLead)
    votes.set(now, next)
    for (const to of next.voters) if (to !== id) send(to, { _tag: "AskClock", sentAt: now })
  }

  private newVote(wallLead: number): ClockVote {
    const vote = new ClockVote(this.options.voters())
    vote.add(this.options.id, { low: wallLead, high: wallLead })
    return vote
  }

  receive(now: number, from: NodeId, { date, sentAt }: Extract<Message, { _tag: "Clock" }>): void {
    const { options: { limits }, round } = this
    const vote = round?.votes.get(sentAt)
    if (round === undefined || vote === undefined) return
    // A member that was paused reads its clock long after the others, so it counts only if no majority has responded.
    if (round.vote.bounds !== undefined && now - sentAt > limits.electionTimeout) return
    vote.add(from, { low: date - now, high: date - sentAt })
    if (vote.bounds !== undefined && !round.vote.isDecisive) round.vote = vote
  }

  /** `timeLead` is how far the cluster time is ahead of the monotonic clock. It is constant during a term. */
  decide(now: number, timeLead: number): Step {
    const { appended, options: { limits, loggedOffset }, round, stage } = this
    const bounds = round?.vote.bounds
    if (stage._tag === "Confirmed" && (bounds === undefined || bounds === stage.bounds)) return undefined
    if (round === undefined || bounds === undefined) return "wait"
    // A member that is down never responds, so the wait for a disputed vote is limited.
    const since = stage._tag === "Unsure" ? stage.since : round.startedAt
    if (stage._tag !== "Correcting" && !round.vote.isDecisive && now - since < limits.electionTimeout) {
      return stage._tag === "Unsure" ? "wait" : undefined
    }
    // The first date of a cluster is the earliest possible one.
    const continued = timeLead + (appended?.offset ?? loggedOffset() ?? Number.NEGATIVE_INFINITY)
    const lead = clamp(continued, bounds)
    if (appended === undefined || Math.abs(lead - continued) > tolerance) {
      this.stage = { _tag: "Correcting" }
      return Math.round(lead - timeLead)
    }
    this.wrongClocks = round.vote.wrongClocks(continued, this.wrongClocks)
    const date = { index: appended.index, lead: continued, wrongClocks: this.wrongClocks }
    this.stage = { _tag: "Confirmed", date, bounds }
    // Members that have just started respond slowly, which makes the date late. Another vote corrects that.
    if (stage._tag === "Correcting") this.nextRoundAt = Math.min(this.nextRoundAt, now + limits.heartbeatInterval)
    return undefined
  }

  /** Called when the engine has accepted a date entry. */
  accepted(index: Index, offset: number): void {
    this.appended = { index, offset }
  }
}
