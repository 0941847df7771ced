/**
 * Checks a member's edited handlers against the other members, for the entries that no baseline covers. The node serves
 * nothing in the meantime.
 *
 * - **The past** is the log up to where the member has caught up. Its results were acknowledged, so the member waits
 *   for a comparison however long that takes. Only missing evidence ends the wait early.
 * - **A handler's first call** after that changes no earlier result, and a caller waits for it. That wait is limited.
 */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Option from "effect/Option"
import * as Log from "../../../engine/data/Log.ts"
import type { Index, NodeId } from "../../../engine/data/LogPosition.ts"
import { isLeader, type State } from "../../../engine/data/State.ts"
import type { Options as Config } from "../../../RaftConfig.ts"
import { membersOf, respondingFollowers, silenceTimeout } from "../../machine/stateHolders.ts"
import type { EngineClock } from "../../primitives/engineClock.ts"
import type { EditedHandlers } from "./editedHandlers.ts"
import { type Answer, PeerEvidence, type Report, unconfirmedIn } from "./peerEvidence.ts"
import * as Advice from "./replayAdvice.ts"
import { afterPeers } from "./verdicts.ts"

/** Access to the applier and to the divergence check. */
export interface Control {
  readonly isBlocked: () => boolean
  /** Waits until the typed services match a quorum, at or after `index`. */
  readonly awaitAgreement: (index: Index) => Effect.Effect<boolean>
  /** Asks the leader for a comparison, unless one is in progress. */
  readonly requestComparison: () => void
  /** Asks a member whether it applies entries. Returns false if it is not connected. */
  readonly ping: (id: NodeId) => boolean
  /** Whether a member has just answered a ping. Versions before 0.8.0 never do. */
  readonly isApplying: (id: NodeId) => boolean
  /** False if there is no side channel to this member, on which hashes could be exchanged. */
  readonly canCompareWith: (id: NodeId) => boolean
  readonly wake: () => void
}

export interface Options {
  readonly clock: Pick<EngineClock, "now">
  readonly current: { readonly state: State }
  readonly config: Pick<Config, "requestTimeout">
  readonly applier: () => Control
  readonly handlers: EditedHandlers
  /** Whether the operator accepts any result of the entry at `index`. */
  readonly accepts: (index: Index) => boolean
  /** Called if the state at `index` differs from that of a member without unverified handlers. */
  readonly onDifferent: (index: Index) => void
  readonly contradiction: () => string | undefined
  readonly block: (reason: string) => void
}

/** The total wait at first calls per start, in milliseconds. A tie takes one second if a member is down. */
const maxHoldMillis = 2000

/** How often a waiting member looks at who responds, in milliseconds. */
const pollInterval = 100

/** The shortest and longest time until a waiting member asks again, in milliseconds. */
const retryLimits = { first: 250, longest: 30_000 }

/** The commit index that this node must reach to have caught up; undefined until a leader has established it. */
const catchUpIndexOf = (state: State): Index | undefined => {
  const { commit, term } = isLeader(state) ? state : state.tidings
  return term > 0 && Log.termAt(state.log, commit) === term ? commit : undefined
}

export class PeerCheck {
  private readonly options: Options
  readonly evidence: PeerEvidence
  /**
   * Set once the member has caught up. A comparison must be at or after `caughtUpAt`. The past ends at `end`, which
   * includes the entries that arrive before the member serves.
   */
  private past: { readonly caughtUpAt: Index; end: Index } | undefined
  private awaited: ReadonlyArray<NodeId> = []
  private holdMillisLeft = maxHoldMillis
  private readonly hasWork = Latch.makeUnsafe()
  private readonly hasReport = Latch.makeUnsafe()

  constructor(options: Options) {
    this.options = options
    this.evidence = new PeerEvidence(options.current.state.id)
  }

  /** Whether an unverified handler may have changed a result that was acknowledged before this member served. */
  get doubtsPast(): boolean {
    return this.options.handlers.since <= (this.past?.end ?? Number.MAX_SAFE_INTEGER)
  }

  /** For whom this member waits, for operators. */
  get warning(): string | undefined {
    const { awaited, options: { applier, current, handlers } } = this
    if (!this.doubtsPast || applier().isBlocked()) return undefined
    const message = Advice.waiting(handlers.unverified, awaited)
    const blocked = respondingFollowers(current.state).find(({ id, isBlocked }) => isBlocked && awaited.includes(id))
    return blocked === undefined ? message : `${message}. ${Advice.blockedPeer(blocked.id, handlers.since)}`
  }

  /** Must be called between batches. */
  reached(applied: Index): void {
    const { current: { state }, handlers } = this.options
    if (this.past !== undefined) return
    const caughtUpAt = catchUpIndexOf(state)
    if (caughtUpAt === undefined || applied < caughtUpAt) return
    this.past = { caughtUpAt, end: state.commit }
    handlers.trustMatched()
  }

  /** Starts to check the unverified handlers, unless the member is still catching up. */
  start(): void {
    if (this.past !== undefined) this.hasWork.openUnsafe()
  }

  /** Must be called for each member's hash, including this node's. */
  onReported(index: Index, from: NodeId, report: Report): void {
    const { current, handlers } = this.options
    const edited = report.services?.map(([id]) => id).filter((id) => handlers.hasRunIn(id))
    this.evidence.add(index, from, from === current.state.id ? { ...report, edited } : report)
    this.hasReport.openUnsafe()
  }

  /**
   * The members from which a hash can be expected. Those that answer no ping count too if one of the two nodes
   * leads the other. A leader counts blocked members if it has no others, because the same edit may have stopped them.
   */
  private get responding(): ReadonlyArray<NodeId> {
    const [{ state }, applier] = [this.options.current, this.options.applier()]
    const followers = respondingFollowers(state)
    const serving = followers.filter(({ isBlocked }) => !isBlocked)
    const known = isLeader(state) ? (serving.length > 0 ? serving : followers).map(({ id }) => id) : [state.leader]
    return this.others.filter((id) => applier.isApplying(id) || (known.includes(id) && applier.canCompareWith(id)))
  }

  private get others(): ReadonlyArray<NodeId> {
    const { id, log } = this.options.current.state
    return membersOf(Log.membership(log)).filter((member) => member !== id)
  }

  /** Completes once no other member that holds state is connected. */
  readonly awaitIsolation = Effect.gen({ self: this }, function*() {
    while (this.others.some(this.options.applier().ping)) yield* Effect.sleep(pollInterval)
  })

  /**
   * Waits until one member confirms the state at or after `index`, or all that respond have answered. Returns undefined
   * if something else has settled the question, such as a snapshot or the divergence check.
   */
  private readonly collect = Effect.fnUntraced({ self: this }, function*(index: Index) {
    const [{ clock, current }, applier] = [this.options, this.options.applier()]
    const start = clock.now()
    let [askAt, silentSince] = [start, start]
    while (this.doubtsPast && !applier.isBlocked()) {
      const [answers, now] = [this.evidence.answersFrom(index), clock.now()]
      const missing = this.others.filter((id) => !answers.some(({ from }) => from === id))
      const isConfirmed = answers.some(({ result }) => result === "Equal")
      if (isConfirmed || missing.length === 0 || this.evidence.isUnhashable(index)) return answers
      for (const id of missing) applier.ping(id)
      this.awaited = this.responding.filter((id) => missing.includes(id))
      // A member without a leader cannot tell who responds, and could not become ready anyway.
      if (this.awaited.length > 0 || current.state.leader === undefined) silentSince = now
      if (now - silentSince >= silenceTimeout) return answers
      if (now >= askAt) {
        // A member before 0.8.0 does not say that it is hashing, so each request may start one more comparison.
        askAt = now + Math.min(retryLimits.longest, retryLimits.first + (now - start) / 4)
        applier.requestComparison()
      }
      this.hasReport.closeUnsafe()
      yield* Effect.andThen(Effect.timeoutOption(this.hasReport.await, pollInterval), Effect.yieldNow)
    }
    return undefined
  })

  private readonly checkPast = Effect.fnUntraced({ self: this }, function*(past: NonNullable<PeerCheck["past"]>) {
    const { accepts, current, handlers } = this.options
    const { latest, since, unverified } = handlers
    if (accepts(since)) return handlers.trust(unverified)
    const answers = yield* this.collect(Math.max(past.caughtUpAt, latest))
    this.awaited = []
    past.end = current.state.commit
    if (answers !== undefined) yield* this.decide(answers, unverified, since)
  })

  private readonly decide = Effect.fnUntraced({ self: this }, function*(
    answers: ReadonlyArray<Answer>,
    unverified: ReadonlyArray<string>,
    since: Index
  ) {
    const { block, contradiction, handlers, onDifferent } = this.options
    const verdict = afterPeers(answers, { expectsMore: false, contradiction: contradiction() })
    if (verdict._tag === "Trust") return handlers.trustUpTo(verdict.answer.index)
    if (verdict._tag === "BlockEdited") return onDifferent(verdict.answer.index)
    if (verdict._tag === "BlockContradicted") return block(verdict.reason)
    const services = unconfirmedIn(answers)
    if (verdict._tag === "ServeUnchecked") yield* Effect.logWarning(Advice.unchecked(unverified, since))
    else if (services === undefined) yield* Effect.logInfo(Advice.incomparable(unverified, since))
    else if (services.length > 0) yield* Effect.logWarning(Advice.unconfirmed(services, since))
    handlers.trust(unverified)
  })

  /**
   * Beside members with another schema, no quorum may ever agree on the whole state. Completes once the services were
   * compared separately at or after `index`, and one member has confirmed them or all that respond have answered.
   */
  private readonly awaitServices = Effect.fnUntraced({ self: this }, function*(index: Index) {
    while (true) {
      const answers = this.evidence.answersFrom(index)
      const missing = this.others.filter((id) => !answers.some(({ from }) => from === id))
      const isDecided = answers.some(({ result }) => result === "Equal") ||
        !this.responding.some((id) => missing.includes(id))
      if (isDecided && unconfirmedIn(answers) !== undefined) return "Separately" as const
      for (const id of missing) this.options.applier().ping(id)
      this.hasReport.closeUnsafe()
      yield* Effect.andThen(Effect.timeoutOption(this.hasReport.await, pollInterval), Effect.yieldNow)
    }
  })

  private readonly checkFirstCalls = Effect.gen({ self: this }, function*() {
    const { accepts, applier, config, handlers, handlers: { latest, since, unverified } } = this.options
    const limit = Math.min(this.holdMillisLeft, config.requestTimeout / 2)
    const compared = Effect.raceFirst(applier().awaitAgreement(latest), this.awaitServices(latest))
    const [held, result] = yield* Effect.timed(Effect.timeoutOption(compared, limit))
    this.holdMillisLeft = Math.max(0, this.holdMillisLeft - Duration.toMillis(held))
    if (applier().isBlocked()) return
    const answers = this.evidence.answersFrom(latest)
    // A snapshot or the divergence check may have settled the question in the meantime.
    const isOpen = Option.getOrUndefined(result) !== true && handlers.since <= latest && !accepts(since)
    if (isOpen && unconfirmedIn(answers) !== undefined) return yield* this.decide(answers, unverified, since)
    if (Option.isSome(result)) return handlers.trust(unverified)
    if (handlers.unverified.length > 0) yield* Effect.logInfo(Advice.uncompared(handlers.unverified))
    handlers.trust()
  })

  readonly run: Effect.Effect<never> = Effect.forever(Effect.gen({ self: this }, function*() {
    // The latch may resume this fiber in the middle of a step of the applier.
    yield* Effect.andThen(this.hasWork.await, Effect.yieldNow)
    const [{ handlers }, applier] = [this.options, this.options.applier()]
    while (this.past !== undefined && handlers.unverified.length > 0 && !applier.isBlocked()) {
      yield* this.doubtsPast ? this.checkPast(this.past) : this.checkFirstCalls
    }
    this.hasWork.closeUnsafe()
    applier.wake()
  }))
}
