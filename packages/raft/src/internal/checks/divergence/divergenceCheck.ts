/**
 * Divergence check: compares the members' state hashes, and reports when a state differs from the majority's.
 *
 * All members apply the same commands to the same state, so their states must be equal after each entry. A mismatch
 * means that a handler is nondeterministic or that two versions compute different results. Nothing else detects this.
 *
 *     leader picks an index ─► each member applies it and captures its state ─► hashes it and broadcasts the hash
 *
 * A restarted node replays its log, possibly with another version. It therefore requests a check itself.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Option from "effect/Option"
import type { Index, NodeId } from "../../../engine/data/LogPosition.ts"
import * as Quorum from "../../../engine/data/Quorum.ts"
import { Backoff } from "../../../shared/Backoff.ts"
import type { KeptState } from "../../../StateMachine.ts"
import type { Notes } from "../../../Transport.ts"
import type { Alarms } from "../../alarms/alarms.ts"
import type { OperatorStore } from "../../alarms/operatorStore.ts"
import type { ApplyTarget } from "../../machine/applyTarget.ts"
import type { ComparedMachines } from "../../machine/partSet.ts"
import type { ReplayTrace } from "../../machine/replayTrace.ts"
import { membersOf, silenceTimeout } from "../../machine/stateHolders.ts"
import { WorkMeter } from "../../primitives/timeBudget.ts"
import type { Report } from "../replay/peerEvidence.ts"
import type { ReplayCheck } from "../replay/replayCheck.ts"
import { AgreementWaiters } from "./agreementWaiters.ts"
import { CheckSchedule, maxInterval, responseTimeout, urgentTimeout } from "./checkSchedule.ts"
import { CopyMarks, type Options as MarkOptions } from "./copyMarks.ts"
import { Disputes } from "./disputes.ts"
import { advice, repairAdvice, tieAdvice } from "./divergenceAdvice.ts"
import { type Message, messages } from "./hashMessages.ts"
import { HashProgress } from "./hashProgress.ts"
import { hashState } from "./hashState.ts"
import {
  type Hashes,
  type HashReport,
  type MachineDivergence,
  MachineHashes,
  sole,
  soleMachine
} from "./machineHashes.ts"
import { type Options as QuarantineOptions, Quarantine } from "./quarantine.ts"
import { SnapshotDeadline } from "./snapshotDeadline.ts"

export interface Options extends MarkOptions, Omit<QuarantineOptions, "disputes" | "record"> {
  readonly alarms: Pick<Alarms, "all" | "has" | "raise" | "resolve">
  /** Persists `Disputes`, `CopyMarks`, `Quarantine` and `TiedState`. */
  readonly record?: Pick<OperatorStore, "read" | "write" | "writeLater">
  readonly notes: Notes
  /** The last log index, if this node is the leader. */
  readonly leaderLastIndex: () => Index | undefined
  /** Captures the state for hashing; see `StateMachine`. */
  readonly keep: (() => KeptState | undefined) | undefined
  readonly isIdleSince?: ApplyTarget["isIdleSince"]
  /** Replaces `keep` on a node with several state machines. */
  readonly machines?: ComparedMachines | undefined
  /** Called when this node's state hash is requested. `reached` must be called soon afterwards. */
  readonly onHashRequested: () => void
  /** Called when this node's state has diverged from the majority. */
  readonly onDiverged: (message: string, majority: ReadonlyArray<NodeId>, machine: string) => void
  /** Called when another member is outvoted, or when the states differ and there is no majority. */
  readonly onPeerDiverged?: (machine: string) => void
  /** Called when a comparison may have ended the quarantine. */
  readonly onVerdictRemoved?: () => void
  /** Whether this node applies entries, so that it will reach a requested index. */
  readonly isApplying?: () => boolean
  /** Whether diverged members rebuild their state by themselves. */
  readonly repairs: boolean
  readonly replay?: ReplayCheck | undefined
}

/** The backoff for checks after startup. Under write load, a new entry arrives before the first delay ends. */
const startupBackoffLimits = { first: 100, longest: responseTimeout }

const never = Number.POSITIVE_INFINITY

interface Captured {
  readonly after: Index
  readonly states: ReturnType<ComparedMachines["keep"]>
  readonly meter: WorkMeter
  /** Gets the hash of each typed service while `states` are hashed. */
  readonly typed: ReplayTrace["latest"] | undefined
}

export class DivergenceCheck {
  private readonly options: Options
  private readonly wakeup = Latch.makeUnsafe()
  /** Undefined if this node has no state to compare. */
  private readonly machines: ComparedMachines | undefined
  private readonly hashes: MachineHashes
  /** The last entry that this node has applied. */
  private lastApplied: Index = 0
  /** The index at which this node must capture its state; 0 if no request is pending. */
  private captureAt: Index = 0
  private captured: Captured | undefined
  private readonly schedule = new CheckSchedule()
  /**
   * If true, the leader's next applied entry wakes `run`. False while a check at a new index is scheduled.
   */
  private isIdle = true
  /** When this node next requests hashes in `requestWhileIdle`; undefined until the first request is due. */
  private nextRequestAt: number | undefined
  private readonly startupBackoff = new Backoff(startupBackoffLimits)
  /** Counts the calls of `dropHashes`. Each call invalidates any hash in progress. */
  private generation = 0
  readonly waiters = new AgreementWaiters()
  /** When this node next requests an urgent check for its waiters. */
  private nextUrgentAt = 0
  /** The index of the last divergence, and the index at which an alarm was last resolved. */
  private divergedAt: Index = 0
  private resolvedAt: Index = 0
  /**
   * The latest divergence that involves this node. Kept for `renewAlarm`, in case an operator clears the alarm too
   * early.
   */
  private ownDivergence: MachineDivergence | undefined
  /** The last index at which this node was outvoted or tied; 0 if there is none. */
  private ownDivergedAt: Index = 0
  readonly progress: HashProgress
  readonly disputes: Disputes
  readonly quarantine: Quarantine
  readonly marks: CopyMarks
  /** Whether the next restore is that of another member's snapshot. */
  private isCopying = false
  /** The last index at which this node has started to hash its state. */
  private lastHashed: Index = 0
  /** Whether a check has reached this node since it replayed its log. */
  private isChecked = false
  /** The highest index at which another member has requested or reported a hash. */
  private lastHeard: Index = 0
  private readonly snapshotDeadline = new SnapshotDeadline()
  /** The index of the last snapshot that needed a fresh hash. `isPending` is true until `run` has handled it. */
  private rehash = { index: 0, isPending: false }

  constructor(options: Options) {
    this.options = options
    this.machines = options.machines ?? (options.keep && soleMachine(options.keep, options.repairs))
    const ids = this.machines?.ids ?? [sole]
    this.hashes = new MachineHashes(ids, () => [this.captureAt, this.captured?.after ?? 0, this.lastHashed])
    this.progress = new HashProgress(options.clock)
    this.disputes = new Disputes(ids, options)
    this.quarantine = new Quarantine(this.machines, this.hashes, { ...options, disputes: this.disputes })
    // Start from the stored tie's index, so that a match of earlier states during replay cannot end the dispute.
    this.ownDivergedAt = this.divergedAt = this.disputes.tiedAt
    this.marks = new CopyMarks(this.machines?.ids ?? [], options)
    options.notes.listen(this.receive)
  }

  /** The index at which the applier must stop so that the state can be captured; infinity if there is none. */
  get stop(): Index {
    return this.captureAt > this.lastApplied ? this.captureAt : never
  }

  /** Like `Disputes.isDisputed`, but ignores `member`, because that member has discarded its state. */
  isDisputedWithout(member: NodeId): boolean {
    if (!this.disputes.isDisputed) return false
    const parties = this.disputes.parties.filter((each) => each !== member)
    return parties.length > 1 && !this.hashes.areEqual(this.inUse, this.ownDivergedAt, parties)
  }

  /**
   * Must be called before this node restores another member's snapshot; see `stateHashes.ts` for the rule. Comparisons
   * from `index` on can confirm the copy. With `needsVerify`, only comparisons after `onVerified` count.
   */
  markAsCopy(index: Index, needsVerify = false): void {
    if (this.machines === undefined) return
    this.dropHashes()
    this.isCopying = true
    this.marks.mark(index, needsVerify)
    // Join a comparison that the other members have already made at this index.
    if (this.hashes.hasQuorum(index, this.options.membership())) this.captureAt = index
    this.wakeup.openUnsafe()
  }

  /** Must be called after each restore. */
  onRestored(): void {
    if (this.isCopying) this.disputes.onReplaced(this.marks.copies)
    this.isCopying = false
  }

  /** Must be called after `Repair.verify` has checked this node's copy. `index` is at or after the verify command. */
  onVerified(index: Index): void {
    this.marks.onVerified(index)
    this.wakeup.openUnsafe()
  }

  /**
   * Whether this node's snapshot at `index` must wait until its state has been compared with that of `peers`. A leader
   * starts that comparison. The wait is limited; see `snapshotDeadline.ts`.
   */
  awaitsComparison(index: Index, peers: ReadonlyArray<NodeId>): boolean {
    const { clock, id, membership } = this.options
    if (this.machines === undefined || peers.length === 0) return false
    if (this.rehash.index !== index) {
      // Hash the state again. An existing hash may predate the snapshot, and the state can change without an entry.
      this.hashes.forget(id, index)
      this.rehash = { index, isPending: true }
      this.wakeup.openUnsafe()
    }
    if (this.hashes.isConfirmed(this.machines.inUse(), index, id, peers, membership())) {
      this.snapshotDeadline.clear()
      return false
    }
    const now = clock.now()
    if (this.snapshotDeadline.start(index, this.schedule.slowest.took, now)) this.compareSoon()
    return !this.snapshotDeadline.hasPassed(now)
  }

  /** On the leader, starts the next check without waiting for the interval or the time budget. */
  compareSoon(): void {
    this.schedule.isUrgent = true
    this.wakeup.openUnsafe()
  }

  /** Requests an urgent check, unless one is in progress. */
  requestComparison(): void {
    const { captured, progress } = this
    const isRunning = captured !== undefined || progress.own !== undefined || progress.members.length > 0
    if (isRunning) return
    this.requestUrgently()
    this.wakeup.openUnsafe()
  }

  ping(id: NodeId): boolean {
    return this.options.notes.send(id, messages.write("ping"))
  }

  /** Must be called between batches of commands, with the last applied index. */
  reached(lastApplied: Index): void {
    const { lastApplied: before, isIdle, options: { clock, lastAtStart, leaderLastIndex }, captureAt } = this
    this.lastApplied = lastApplied
    if (this.marks.hasMarkIn(before, lastApplied)) this.wakeup.openUnsafe()
    const hasReplayed = lastAtStart > 0 && before <= lastAtStart && lastAtStart <= lastApplied
    if (lastApplied > before && (hasReplayed || isIdle && leaderLastIndex() !== undefined)) {
      this.wakeup.openUnsafe()
    }
    if (captureAt === 0 || lastApplied < captureAt) return
    this.captureAt = 0
    this.isChecked ||= lastApplied >= lastAtStart
    const meter = new WorkMeter(clock)
    const states = lastApplied === captureAt ? meter.step(() => this.machines?.keep() ?? []) : []
    if (states.length === 0) return
    this.captured = { after: lastApplied, states, meter, typed: this.options.replay?.onCaptured(lastApplied) }
    this.wakeup.openUnsafe()
  }

  /** Waits until this node's state matches a quorum's, at or after `index`; see `RepairControl`. */
  awaitAgreement(index: Index, machine = sole): Effect.Effect<boolean> {
    return this.waiters.wait(index, machine, () => {
      this.nextUrgentAt = 0
      this.wakeup.openUnsafe()
    })
  }

  /**
   * Implements `RepairControl.pollPeers`. Requests the hashes at the commit index, because a member cannot hash an
   * earlier state.
   */
  pollPeers(index: Index, commit = index, machine = sole): boolean {
    this.send({ after: commit })
    return 2 * this.hashes.countSince(machine, index, this.members) >= this.members.length
  }

  /** Must be called when a correct state has replaced this node's diverged state. */
  forgetOwnHashes(): void {
    this.dropHashes()
    this.ownDivergence = undefined
  }

  private dropHashes(): void {
    this.hashes.forget(this.options.id)
    this.generation++
    this.progress.own = undefined
    this.captured = undefined
  }

  readonly run: Effect.Effect<never> = Effect.suspend(() => {
    this.wakeup.closeUnsafe()
    const { captured, options: { id, membership, replay } } = this
    this.captured = undefined
    if (captured !== undefined) return this.hashStates(captured)
    if (this.rehash.isPending && this.stop === never) this.handleRequest(this.rehash.index)
    this.rehash.isPending = false
    this.confirmCopy()
    const forWaiters = Math.min(this.reviewQuarantine(), this.serveWaiters(), this.requestAfterRestart())
    const asLeader = this.requestAsLeader()
    this.isIdle = asLeader === never || this.options.leaderLastIndex() === this.schedule.lastRequest.after
    const delay = Math.min(forWaiters, asLeader, this.requestWhileIdle())
    return this.renewAlarm().pipe(
      Effect.andThen(() => this.reportDivergences()),
      Effect.map(() => this.settleDispute()),
      Effect.map(() => replay?.onCompared(this.hashes.lastAgreement([replay.machine], [id], membership()))),
      Effect.andThen(() => this.resolveAlarms()),
      Effect.andThen(() => this.awaitWork(delay))
    )
  }).pipe(Effect.forever)

  /** Waits for a wakeup, for `limit` milliseconds, or until a comparison or an alarm needs attention. */
  private awaitWork(limit: number): Effect.Effect<unknown> {
    const { clock, id } = this.options
    const forAlarm = this.ownDivergence === undefined ? never : maxInterval
    const delay = Math.min(limit, forAlarm, this.hashes.nextDeadline(id) - clock.now())
    return delay === never ? this.wakeup.await : Effect.timeoutOption(this.wakeup.await, Math.max(1, delay))
  }

  /**
   * Reports this node's hashes again once the quarantine has removed a verdict. A quarantined node requests a check,
   * because the next scheduled check may be minutes away. Returns the milliseconds until the next review.
   */
  private reviewQuarantine(): number {
    const { lastHashed, lastHeard, options: { lastAtStart, onVerdictRemoved }, quarantine } = this
    if (quarantine.review(lastHashed)) {
      this.handleRequest(lastHashed)
      onVerdictRemoved?.()
    }
    if (quarantine.phase === "Released") return never
    return quarantine.phase === "Quarantined" && lastHeard < lastAtStart ? this.requestUrgently() : urgentTimeout
  }

  /** If the alarm was cleared, an outvoted node raises it again. After a tie, the node requests a new comparison. */
  private renewAlarm(): Effect.Effect<void> {
    const { options: { alarms, clock, id }, ownDivergence } = this
    if (ownDivergence === undefined || alarms.has("state", ownDivergence.members)) return Effect.void
    if (ownDivergence.majority !== undefined) return this.report(ownDivergence)
    this.ownDivergence = undefined
    this.hashes.restart(this.disputes.tiedAt, id, clock.now())
    return Effect.sync(() => this.send({ after: this.lastApplied }))
  }

  /** Resumes the waiters whose state is agreed. Returns the milliseconds until the next urgent request. */
  private serveWaiters(): number {
    const { id, membership } = this.options
    this.waiters.resumeAgreed((machine) => this.hashes.lastAgreement([machine], [id], membership()))
    return this.waiters.isEmpty ? never : this.requestUrgently()
  }

  /** Under write load, the next scheduled check may be minutes away. Returns the milliseconds until a retry. */
  private requestAfterRestart(): number {
    const { isChecked, lastApplied, machines, options: { id, lastAtStart } } = this
    const isDue = !isChecked && lastAtStart > 0 && lastApplied > lastAtStart && this.stop === never
    return isDue && machines !== undefined && this.members.includes(id) ? this.requestUrgently() : never
  }

  /** Requests an urgent check from the leader. Returns the milliseconds until the request may be repeated. */
  private requestUrgently(): number {
    const now = this.options.clock.now()
    if (now < this.nextUrgentAt) return this.nextUrgentAt - now
    this.nextUrgentAt = now + urgentTimeout
    this.schedule.isUrgent = true
    this.progress.onUrgent(this.lastApplied)
    this.send({ after: this.lastApplied, isUrgent: true })
    return urgentTimeout
  }

  /** On the leader, requests all members' hashes if a check is due. Returns the milliseconds until the next check. */
  private requestAsLeader(): number {
    const { clock, isIdleSince, leaderLastIndex, membership } = this.options
    const after = this.machines === undefined ? undefined : leaderLastIndex()
    if (after === undefined) return never
    const { schedule } = this
    const checked = Math.min(after, schedule.lastRequest.after)
    const isUnchanged = after === checked || isIdleSince?.(checked, after) === true
    if (isUnchanged && !schedule.isUrgent && this.isComplete(checked)) return never
    // A slow member would skip a check that starts now, so the members would report at different indexes.
    const isAnswered = schedule.isUrgent && this.hashes.hasQuorum(checked, membership())
    if (this.progress.members.length > 0 && !isAnswered) return silenceTimeout
    schedule.retain(this.members)
    const now = clock.now()
    const at = schedule.dueAt(after, (index) => this.hashes.hasQuorum(index, membership()))
    if (now < at) return at - now
    schedule.onRequested(after, now)
    this.handleRequest(after)
    this.send({ after })
    return schedule.interval
  }

  /**
   * Requests the members' hashes after a restart or a snapshot install, because an idle cluster runs no checks. Retries
   * until all members have responded or a new entry is applied. Returns the milliseconds until the next request.
   */
  private requestWhileIdle(): number {
    const { lastApplied: after, machines, options: { clock, id, lastAtStart } } = this
    const isDue = after > 0 && (after === lastAtStart || this.marks.hasMarkIn(after - 1, after))
    if (!isDue || machines === undefined || !this.members.includes(id) || this.isComplete(after)) return never
    const now = clock.now()
    this.nextRequestAt ??= now + this.startupBackoff.failed(now)
    if (now < this.nextRequestAt) return this.nextRequestAt - now
    this.nextRequestAt = now + this.startupBackoff.failed(now)
    this.handleRequest(after)
    // Send the request only after this node's new hash, so that the peers do not compare its pre-restart hash.
    if (this.hashes.get(after, id).length > 0) this.send({ after })
    return this.nextRequestAt - now
  }

  private isComplete(after: Index): boolean {
    return this.hashes.isComplete(this.inUse, after, this.options.membership())
  }

  /** Handles a request for this node's hashes at index `after`. If a hash is missing, the capture is repeated. */
  private handleRequest(after: Index): void {
    const hashes = this.hashes.get(after, this.options.id)
    if (hashes.length > 0) this.reportHash({ after, hashes }, this.options.replay?.peers.evidence.ownServicesAt(after))
    const hasAll = hashes.length > 0 && this.inUse.every((id) => hashes.some(([machine]) => machine === id))
    if (hasAll || after === this.progress.own) return
    if (after >= this.lastApplied && (this.stop === never || after < this.captureAt)) {
      this.captureAt = after
      this.options.onHashRequested()
    }
  }

  private readonly hashStates = Effect.fnUntraced({ self: this }, function*({ after, meter, states, typed }: Captured) {
    const { generation, progress } = this
    this.lastHashed = after
    const hashing = Effect.forEach(states, ([machine, state]) => hashState(machine, state, meter, progress.isAwaited))
    const results = yield* progress.during(after, hashing, () => this.send({ hashing: after }))
    if (generation !== this.generation) return
    const hashes = results.filter((each) => each !== undefined)
    const services = typed?.hashes && Object.entries(typed.hashes)
    // A report without hashes ends the wait of a member that expects one.
    this.reportHash({ after, hashes, took: Math.ceil(meter.millis) }, services)
    this.reportToReplay(this.options.id, after, hashes, { isUnverified: false, services })
  })

  private reportToReplay(from: NodeId, after: Index, hashes: Hashes, rest: Omit<Report, "hash">): void {
    const { replay } = this.options
    replay?.onReported(after, from, { hash: hashes.find(([id]) => id === replay.machine)?.[1], ...rest })
  }

  private recordHash(id: NodeId, { after, hashes, took = 0 }: HashReport, copies: ReadonlyArray<string>): void {
    const { clock, id: own, membership } = this.options
    const now = clock.now()
    this.hashes.add(after, id, hashes, { own, membership: membership(), now }, copies)
    this.schedule.charge(id, after, took, now)
  }

  /** Records and broadcasts this node's hashes. */
  private reportHash({ hashes: all, ...rest }: HashReport, services: Report["services"]): void {
    const { copies } = this.marks
    this.recordHash(this.options.id, { ...rest, hashes: all }, copies)
    const hashes = all.filter(([machine]) => !this.quarantine.covers(machine))
    const outvoted = all.filter((hash) => !hashes.includes(hash))
    const isCopy = copies.includes(this.machines?.original() ?? sole)
    const report = { ...rest, ...(copies.length > 0 && { isCopy, copies }), ...(outvoted.length > 0 && { outvoted }) }
    const state = hashes.find(([machine]) => machine === this.machines?.original())?.[1]
    // A message with neither `state` nor `parts` would be a request.
    const hasParts = this.options.machines !== undefined || state === undefined
    const edits = {
      ...(this.options.replay?.isUnverified === true && { isUnverified: true }),
      ...(services && { services })
    }
    this.send({ ...report, ...edits, ...(state !== undefined && { state }), ...(hasParts && { parts: hashes }) })
  }

  private send(message: Message): void {
    const { id, notes } = this.options
    for (const member of this.members) if (member !== id) notes.send(member, messages.write(message))
  }

  private get inUse(): ReadonlyArray<string> {
    return this.machines?.inUse() ?? [sole]
  }

  private get members(): ReadonlyArray<NodeId> {
    return membersOf(this.options.membership())
  }

  private readonly receive = (bytes: Uint8Array, from: NodeId, isClient: boolean): void => {
    const read = isClient ? Option.none() : messages.read(bytes)
    // Ignore non-members, which could use an unbounded number of IDs.
    if (Option.isNone(read) || !this.members.includes(from)) return
    if (read.value === "pong") return this.progress.onPong(from)
    if (read.value === "ping") {
      if (this.options.isApplying?.() === true) this.options.notes.send(from, messages.write("pong"))
      return
    }
    if ("hashing" in read.value) {
      this.progress.onNotice(from, read.value.hashing)
      return this.hashes.onHashing(read.value.hashing, from, this.options.clock.now())
    }
    const { after, copies = [], isCopy = false, isUrgent = false, outvoted = [], parts, state, took = 0 } = read.value
    const original = state === undefined ? [] : [[this.machines?.original() ?? sole, state] as const]
    this.lastHeard = Math.max(this.lastHeard, after)
    if (isUrgent) {
      this.schedule.isUrgent = this.options.leaderLastIndex() !== undefined
      this.progress.onUrgent(after)
    } else if (state === undefined && parts === undefined) this.handleRequest(after)
    else {
      const hashes = (this.options.machines && parts) ?? original
      this.progress.onReport(from, after)
      this.recordHash(from, { after, hashes, took }, hashes === parts ? copies : isCopy ? hashes.map(([id]) => id) : [])
      this.recordHash(from, { after, hashes: this.quarantine.admit(from, outvoted) }, copies)
      const { isUnverified = false, services } = read.value
      this.reportToReplay(from, after, hashes, { isUnverified, services })
    }
    this.wakeup.openUnsafe()
  }

  private reportDivergences(): Effect.Effect<void> {
    const { clock, id, membership, replay } = this.options
    const divergences = this.hashes.findDivergences(id, membership(), clock.now())
      .filter((each) => each.majority !== undefined || !this.quarantine.ignoresTie(each))
    const own = divergences.filter(({ machine, members }) => machine === replay?.machine && members.includes(id))
    for (const { after } of own) replay?.onMismatch(after)
    for (const divergence of divergences) this.quarantine.record(divergence)
    return Effect.forEach(divergences, (divergence) => this.report(divergence), { discard: true })
  }

  /** Ends the dispute if this node matches a majority. If that majority relies on copies, all parties must match. */
  private settleDispute(): void {
    const { disputes, hashes, inUse, options: { id, membership } } = this
    const since = Math.max(1, this.ownDivergedAt)
    if (!disputes.isUnconfirmed || this.lastAgreement([id]) < since) return
    if (hashes.isDecided(inUse, since, membership(), id) || this.lastAgreement(disputes.parties) >= since) {
      disputes.settle()
    }
  }

  /**
   * Confirms the state that this node copied from another member (the source). Any decided comparison after the
   * snapshot is enough (`StateHashes.isDecided`), because it would have exposed a wrong source. At the snapshot's own
   * index, the source's hash may be older than the snapshot, so this node's hash must match too.
   */
  private confirmCopy(): void {
    const { hashes, options: { id, membership } } = this
    const isDecided = (machine: string, index: Index) =>
      hashes.isDecided([machine], index + 1, membership()) || hashes.isDecided([machine], index, membership(), id)
    const confirmedFrom = this.marks.confirm((machine, index) =>
      this.lastApplied >= index && (!this.inUse.includes(machine) || isDecided(machine, index))
    )
    if (this.lastHashed >= confirmedFrom) this.handleRequest(this.lastHashed)
  }

  private lastAgreement(ids: ReadonlyArray<NodeId>): Index {
    return this.hashes.lastAgreement(this.inUse, ids, this.options.membership())
  }

  private report(divergence: MachineDivergence): Effect.Effect<void> {
    const { after, machine, majority, members, message } = divergence
    const { alarms, id, onDiverged } = this.options
    const repairs = this.machines?.canRepair(machine) === true
    const line = `${message}. ${majority === undefined ? tieAdvice : repairs ? repairAdvice : advice}`
    if (majority !== undefined && members.includes(id)) onDiverged(line, majority, machine)
    else if (after <= this.resolvedAt) return Effect.void
    if (members.some((member) => member !== id)) this.options.onPeerDiverged?.(machine)
    this.divergedAt = Math.max(this.divergedAt, after)
    if (members.includes(id)) {
      this.ownDivergedAt = Math.max(this.ownDivergedAt, after)
      this.disputes.open(divergence)
      if (this.ownDivergence?.majority === undefined) this.ownDivergence = divergence
    }
    if (alarms.has("state", members)) return Effect.void
    alarms.raise("state", members, message)
    return Effect.logError(line)
  }

  /**
   * Clears the alarms about members that agree with the majority again. An alarm that names a majority of the members
   * stays, because an operator must investigate it.
   */
  private resolveAlarms(): Effect.Effect<void> {
    const { alarms, membership, repairs } = this.options
    const raised = repairs ? alarms.all.filter(({ kind }) => kind === "state") : []
    return Effect.forEach(raised, ({ about, members = [] }) => {
      const after = this.lastAgreement(members)
      if (after <= this.divergedAt || Quorum.isMajority(membership(), members)) return Effect.void
      this.resolvedAt = after
      alarms.resolve("state", members)
      return Effect.logWarning(`the state of ${about} agrees with the majority again after entry ${after}`)
    }, { discard: true })
  }
}
