/**
 * Divergence check: compares the members' state hashes, and reports when a state differs from the majority's.
 *
 * All members apply the same commands to the same state, so their states must be equal after each entry. A mismatch
 * means that a handler is nondeterministic or that two versions compute different results. Nothing else detects this.
 *
 *     leader picks an index ─► each member applies it and captures its state ─► hashes it and broadcasts the hash
 *
 * A restarted node replays its log, possibly with another version. It therefore requests a check itself.
 *
 * This file has the entry points and the loop. `hashRequests.ts` starts a check, `stateCapture.ts` hashes this node's
 * state, `hashExchange.ts` carries the hashes, and `divergenceAlarms.ts` acts on a mismatch.
 */
import * as Effect from "effect/Effect"
import type { Index, NodeId } from "../../../engine/data/LogPosition.ts"
import { AgreementWaiters } from "./agreementWaiters.ts"
import { CheckContext, type Options } from "./checkContext.ts"
import { maxInterval, urgentTimeout } from "./checkSchedule.ts"
import type { CopyMarks } from "./copyMarks.ts"
import type { Disputes } from "./disputes.ts"
import { DivergenceAlarms } from "./divergenceAlarms.ts"
import { HashExchange } from "./hashExchange.ts"
import type { HashProgress } from "./hashProgress.ts"
import { HashRequests } from "./hashRequests.ts"
import { sole } from "./machineHashes.ts"
import type { Quarantine } from "./quarantine.ts"
import { SnapshotDeadline } from "./snapshotDeadline.ts"
import { StateCapture } from "./stateCapture.ts"

export type { Options }

const never = Number.POSITIVE_INFINITY

export class DivergenceCheck {
  private readonly options: Options
  private readonly context: CheckContext
  private readonly exchange: HashExchange
  private readonly capture: StateCapture
  private readonly requests: HashRequests
  private readonly alarms: DivergenceAlarms
  readonly waiters = new AgreementWaiters()
  readonly progress: HashProgress
  readonly disputes: Disputes
  readonly quarantine: Quarantine
  readonly marks: CopyMarks
  /**
   * If true, the leader's next applied entry wakes `run`. False while a check at a new index is scheduled.
   */
  private isIdle = true
  /** Whether the next restore is that of another member's snapshot. */
  private isCopying = false
  private readonly snapshotDeadline = new SnapshotDeadline()
  /** The index of the last snapshot that needed a fresh hash. `isPending` is true until `run` has handled it. */
  private rehash = { index: 0, isPending: false }

  constructor(options: Options) {
    const context = new CheckContext(options, () => this.capture.pinned)
    this.options = options
    this.context = context
    this.exchange = new HashExchange(context, (after) => this.capture.handleRequest(after))
    this.capture = new StateCapture(context, this.exchange)
    this.requests = new HashRequests(context, this.exchange, this.capture)
    this.alarms = new DivergenceAlarms(context, this.exchange, this.capture)
    this.progress = context.progress
    this.disputes = context.disputes
    this.quarantine = context.quarantine
    this.marks = context.marks
    options.notes.listen(this.exchange.receive)
  }

  /** The index at which the applier must stop so that the state can be captured; infinity if there is none. */
  get stop(): Index {
    return this.capture.stop
  }

  isDisputedWithout(member: NodeId): boolean {
    return this.alarms.isDisputedWithout(member)
  }

  /**
   * Must be called before this node restores another member's snapshot; see `stateHashes.ts` for the rule. Comparisons
   * from `index` on can confirm the copy. With `needsVerify`, only comparisons after `onVerified` count.
   */
  markAsCopy(index: Index, needsVerify = false): void {
    if (this.context.machines === undefined) return
    this.capture.dropHashes()
    this.isCopying = true
    this.marks.mark(index, needsVerify)
    // Join a comparison that the other members have already made at this index.
    if (this.context.hashes.hasQuorum(index, this.options.membership())) this.capture.captureAt = index
    this.context.wakeup.openUnsafe()
  }

  /** Must be called after each restore. */
  onRestored(): void {
    if (this.isCopying) this.disputes.onReplaced(this.marks.copies)
    this.isCopying = false
  }

  /** Must be called after `Repair.verify` has checked this node's copy. `index` is at or after the verify command. */
  onVerified(index: Index): void {
    this.marks.onVerified(index)
    this.context.wakeup.openUnsafe()
  }

  /**
   * Whether this node's snapshot at `index` must wait until its state has been compared with that of `peers`. A leader
   * starts that comparison. The wait is limited; see `snapshotDeadline.ts`.
   */
  awaitsComparison(index: Index, peers: ReadonlyArray<NodeId>): boolean {
    const { clock, id, membership } = this.options
    if (this.context.machines === undefined || peers.length === 0) return false
    if (this.rehash.index !== index) {
      // Hash the state again. An existing hash may predate the snapshot, and the state can change without an entry.
      this.context.hashes.forget(id, index)
      this.rehash = { index, isPending: true }
      this.context.wakeup.openUnsafe()
    }
    if (this.context.hashes.isConfirmed(this.context.machines.inUse(), index, id, peers, membership())) {
      this.snapshotDeadline.clear()
      return false
    }
    const now = clock.now()
    if (this.snapshotDeadline.start(index, this.context.schedule.slowest.took, now)) this.compareSoon()
    return !this.snapshotDeadline.hasPassed(now)
  }

  /** On the leader, starts the next check without waiting for the interval or the time budget. */
  compareSoon(): void {
    this.context.schedule.isUrgent = true
    this.context.wakeup.openUnsafe()
  }

  /** Requests an urgent check, unless one is in progress. */
  requestComparison(): void {
    const { capture, progress } = this
    const isRunning = capture.isPending || progress.own !== undefined || progress.members.length > 0
    if (isRunning) return
    this.requests.requestUrgently()
    this.context.wakeup.openUnsafe()
  }

  ping(id: NodeId): boolean {
    return this.exchange.ping(id)
  }

  /** Must be called between batches of commands, with the last applied index. */
  reached(lastApplied: Index): void {
    const { capture: { lastApplied: before, captureAt }, isIdle, options: { lastAtStart, leaderLastIndex } } = this
    this.capture.lastApplied = lastApplied
    if (this.marks.hasMarkIn(before, lastApplied)) this.context.wakeup.openUnsafe()
    const hasReplayed = lastAtStart > 0 && before <= lastAtStart && lastAtStart <= lastApplied
    if (lastApplied > before && (hasReplayed || isIdle && leaderLastIndex() !== undefined)) {
      this.context.wakeup.openUnsafe()
    }
    this.capture.captureIfDue(lastApplied, captureAt)
  }

  /** Waits until this node's state matches a quorum's, at or after `index`; see `RepairControl`. */
  awaitAgreement(index: Index, machine = sole): Effect.Effect<boolean> {
    return this.waiters.wait(index, machine, () => {
      this.requests.resetUrgentDelay()
      this.context.wakeup.openUnsafe()
    })
  }

  /**
   * Implements `RepairControl.pollPeers`. Requests the hashes at the commit index, because a member cannot hash an
   * earlier state.
   */
  pollPeers(index: Index, commit = index, machine = sole): boolean {
    this.exchange.send({ after: commit })
    return 2 * this.context.hashes.countSince(machine, index, this.context.members) >= this.context.members.length
  }

  /** Must be called when a correct state has replaced this node's diverged state. */
  forgetOwnHashes(): void {
    this.capture.dropHashes()
    this.alarms.forgetOwnDivergence()
  }

  readonly run: Effect.Effect<never> = Effect.suspend(() => {
    this.context.wakeup.closeUnsafe()
    const { id, membership, replay } = this.options
    const hashing = this.capture.takeTask()
    if (hashing !== undefined) return hashing
    if (this.rehash.isPending && this.stop === never) this.capture.handleRequest(this.rehash.index)
    this.rehash.isPending = false
    this.confirmCopy()
    const forWaiters = Math.min(this.reviewQuarantine(), this.serveWaiters(), this.requests.requestAfterRestart())
    const asLeader = this.requests.requestAsLeader()
    this.isIdle = asLeader === never || this.options.leaderLastIndex() === this.context.schedule.lastRequest.after
    const delay = Math.min(forWaiters, asLeader, this.requests.requestWhileIdle())
    return this.alarms.renewAlarm().pipe(
      Effect.andThen(() => this.alarms.reportDivergences()),
      Effect.map(() => this.alarms.settleDispute()),
      Effect.map(() => replay?.onCompared(this.context.hashes.lastAgreement([replay.machine], [id], membership()))),
      Effect.andThen(() => this.alarms.resolveAlarms()),
      Effect.andThen(() => this.awaitWork(delay))
    )
  }).pipe(Effect.forever)

  /** Waits for a wakeup, for `limit` milliseconds, or until a comparison or an alarm needs attention. */
  private awaitWork(limit: number): Effect.Effect<unknown> {
    const { clock, id } = this.options
    const forAlarm = this.alarms.hasOwnDivergence ? maxInterval : never
    const delay = Math.min(limit, forAlarm, this.context.hashes.nextDeadline(id) - clock.now())
    return delay === never
      ? this.context.wakeup.await
      : Effect.timeoutOption(this.context.wakeup.await, Math.max(1, delay))
  }

  /**
   * Reports this node's hashes again once the quarantine has removed a verdict. A quarantined node requests a check,
   * because the next scheduled check may be minutes away. Returns the milliseconds until the next review.
   */
  private reviewQuarantine(): number {
    const { capture: { lastHashed }, exchange: { lastHeard }, quarantine } = this
    const { lastAtStart, onVerdictRemoved } = this.options
    if (quarantine.review(lastHashed)) {
      this.capture.handleRequest(lastHashed)
      onVerdictRemoved?.()
    }
    if (quarantine.phase === "Released") return never
    return quarantine.phase === "Quarantined" && lastHeard < lastAtStart
      ? this.requests.requestUrgently()
      : urgentTimeout
  }

  /** Resumes the waiters whose state is agreed. Returns the milliseconds until the next urgent request. */
  private serveWaiters(): number {
    const { id, membership } = this.options
    this.waiters.resumeAgreed((machine) => this.context.hashes.lastAgreement([machine], [id], membership()))
    return this.waiters.isEmpty ? never : this.requests.requestUrgently()
  }

  /**
   * Confirms the state that this node copied from another member (the source). Any decided comparison after the
   * snapshot is enough (`StateHashes.isDecided`), because it would have exposed a wrong source. At the snapshot's own
   * index, the source's hash may be older than the snapshot, so this node's hash must match too.
   */
  private confirmCopy(): void {
    const { context: { hashes }, options: { id, membership } } = this
    const isDecided = (machine: string, index: Index) =>
      hashes.isDecided([machine], index + 1, membership()) || hashes.isDecided([machine], index, membership(), id)
    const confirmedFrom = this.marks.confirm((machine, index) =>
      this.capture.lastApplied >= index && (!this.context.inUse.includes(machine) || isDecided(machine, index))
    )
    if (this.capture.lastHashed >= confirmedFrom) this.capture.handleRequest(this.capture.lastHashed)
  }
}
