/**
 * The state guard connects the checks of a node's state to its repairs. It halts the applier when the state is wrong or
 * needs another version of the application, and owns the facts from which the serving status is derived.
 */
import * as Effect from "effect/Effect"
import type { Snapshot } from "../../engine/data/Log.ts"
import type { Index, LogPosition, NodeId } from "../../engine/data/LogPosition.ts"
import { lasting } from "../../engine/data/Next.ts"
import type { Control, Restriction } from "../../shared/Restriction.ts"
import type { Storage } from "../../Storage.ts"
import type { Alarms } from "../alarms/alarms.ts"
import type { StateMachineLog } from "../alarms/stateMachineLog.ts"
import type { EngineClock } from "../clocks/engineClock.ts"
import type { ApplyTarget } from "../machine/applyTarget.ts"
import { isSoleMember, membersOf } from "../machine/stateHolders.ts"
import { disputedWarning, uncheckedWarning } from "./divergence/divergenceAdvice.ts"
import { DivergenceCheck, type Options as Others } from "./divergence/divergenceCheck.ts"
import { sole } from "./divergence/machineHashes.ts"
import type { Quarantine } from "./divergence/quarantine.ts"
import { type ApplierControl, type Parts as RebuildParts, Rebuild } from "./repair/rebuild.ts"
import { type Options as RequiredOptions, RequiredSnapshot } from "./repair/requiredSnapshot.ts"
import { type Parts as FetchParts, StateFetch } from "./repair/stateFetch.ts"
import { type Options as TiedOptions, TiedState } from "./repair/tiedState.ts"
import { type Options as ReplayOptions, ReplayCheck } from "./replay/replayCheck.ts"
import type { Host } from "./replay/replayHost.ts"
import { type Facts, type ServingStatus, trackStatus } from "./servingStatus.ts"

export interface Options extends Pick<RequiredOptions, "takeSnapshot"> {
  readonly current: TiedOptions["current"] & RequiredOptions["current"]
  readonly machine: ApplyTarget
  readonly storage: Storage["Service"]
  readonly clock: EngineClock
  readonly alarms: Pick<Alarms, "all" | "commandThrew" | "has" | "raise" | "resolve">
  /** Access to the other members, for the divergence check. */
  readonly others: Pick<Others, "id" | "leaderLastIndex" | "membership" | "notes" | "record">
  /** The last log index at startup. Some entries up to it were already applied before the restart. */
  readonly lastAtStart: Index
  /** Whether this node has a leader, and needs no snapshot from it. */
  readonly receivesEntries?: () => boolean
  /** Wakes the loop. */
  readonly wake: () => void
  /** Undefined if the node runs no typed services of the application. */
  readonly replay?: ReplayOptions | undefined
  /** Undefined if the state machine has no automatic repair. */
  readonly rebuild?: RebuildParts | undefined
  /** Undefined if the node has no typed services. */
  readonly fetch?: FetchParts | undefined
}

interface Applier extends Omit<ApplierControl, "isDiverged"> {
  readonly lastStarted: () => Index
  readonly wake: () => void
}

export class StateGuard implements Facts, Host {
  private readonly options: Options
  private readonly log: StateMachineLog
  private readonly applier: Applier
  readonly check: DivergenceCheck
  readonly quarantine: Quarantine
  readonly replay: ReplayCheck | undefined
  readonly rebuild: Rebuild | undefined
  readonly fetch: StateFetch | undefined
  readonly tiedState: TiedState
  readonly requiredSnapshot: RequiredSnapshot
  /** The latest report of each state machine that has diverged since the last restore. */
  private readonly divergences = new Map<string, { reason: string; majority: ReadonlyArray<NodeId> | undefined }>()
  restriction: Restriction | undefined
  halt: Facts["halt"]
  haltReason: string | undefined
  /** A defect that stops the node, from `failIfAlone` or the apply queue of a part. */
  defect: Effect.Effect<never> | undefined
  readonly status: () => ServingStatus = trackStatus(this)

  constructor(options: Options, log: StateMachineLog, applier: Applier) {
    const { alarms, clock, fetch, lastAtStart, machine, others, rebuild } = options
    this.options = options
    this.log = log
    this.applier = applier
    const replay = this.replay = options.replay && new ReplayCheck(options.replay, this)
    const events = {
      onHashRequested: applier.wake,
      onVerdictRemoved: applier.wake,
      onDiverged: this.onDiverged,
      onPeerDiverged: (id: string) => this.rebuild?.onPeerDiverged(id),
      isApplying: () =>
        this.halt === undefined && this.fetch?.isActive !== true && options.receivesEntries?.() === true,
      repairs: rebuild !== undefined,
      isIdleSince: machine.isIdleSince,
      restoresOf: machine.states?.restoresOf,
      machines: machine.parts?.queues
    }
    this.check = new DivergenceCheck({ ...others, ...events, clock, alarms, lastAtStart, replay, keep: machine.keep })
    const { check, isDiverged } = this
    this.quarantine = check.quarantine
    this.tiedState = new TiedState({
      ...options,
      tied: () => check.disputes.toSetAside,
      isDamaged: (id) => this.divergences.has(id),
      lastApplied: applier.lastApplied,
      wake: applier.wake
    })
    const canCover = (index: Index) => applier.lastApplied() >= index && this.status().noSnapshot === undefined
    this.requiredSnapshot = new RequiredSnapshot({ ...options, canCover })
    const forRepairs = {
      applier: { ...applier, isDiverged },
      check,
      clock,
      members: () => membersOf(others.membership())
    }
    this.rebuild = rebuild && new Rebuild({ ...rebuild, ...forRepairs, machine })
    this.fetch = fetch && new StateFetch({
      ...fetch,
      ...forRepairs,
      requireSnapshot: this.requiredSnapshot.require,
      servesReads: () => this.status().reads === "Serve",
      awaitsSnapshot: () => this.halt !== undefined || applier.isRestorePending(),
      onBlocked: (index, detail) => {
        this.reportBlocked(`apply entry ${index}`, detail)
        this.wakeAll()
      }
    })
    rebuild?.repair.attach?.(this.controlOf(sole))
    this.listenToQueues()
  }

  /** The background work of the checks and repairs. */
  get tasks(): ReadonlyArray<Effect.Effect<never>> {
    const peers = (this.options.rebuild ?? this.options.fetch)?.peers
    return [this.check, peers, this.rebuild, this.fetch, this.requiredSnapshot].flatMap((each) => each?.run ?? [])
  }

  readonly isDiverged = (): boolean => this.halt === "Diverged" || this.halt === "Damaged"

  /**
   * Whether this node's stored snapshot may contain a diverged state. `Disputed` means that the members' states differ
   * and no majority has confirmed this node's state. `Unchecked` adds that this node was outvoted before its restart.
   */
  get snapshotTrust(): "Trusted" | "Disputed" | "Unchecked" | "Diverged" {
    const { phase } = this.quarantine
    if (this.isDiverged() || phase === "Quarantined" || this.rebuild?.hasSuspectSnapshot === true) return "Diverged"
    if (!this.check.disputes.isDisputed) return "Trusted"
    return phase === "Replaying" ? "Unchecked" : "Disputed"
  }

  get disputeWarning(): string | undefined {
    if (this.snapshotTrust === "Unchecked") return uncheckedWarning
    return this.snapshotTrust === "Disputed" ? disputedWarning : undefined
  }

  private readonly restrict = (restriction: Restriction | undefined): void => {
    if (restriction === this.restriction) return
    this.restriction = restriction
    if (restriction?._tag === "Suspended") this.log.recordBlocked(restriction.reason)
    this.wakeAll()
  }

  private readonly controlOf = (machine: string): Control => ({
    restrict: this.restrict,
    rebuild: (reason) => this.onDiverged(reason, undefined, machine),
    claimTiedState: () => this.tiedState.claim(machine),
    retryRebuild: this.rebuild?.retry,
    verifyOnLeader: this.rebuild?.verifyOnLeader,
    pollPeers: (index) => this.check.pollPeers(index, this.options.rebuild?.current.state.commit, machine),
    awaitAgreement: Effect.suspend(() =>
      this.isDiverged()
        ? Effect.succeed(false)
        : this.check.awaitAgreement(Math.max(this.applier.lastApplied(), this.applier.lastStarted()), machine)
    )
  })

  get isBlocked(): boolean {
    return this.status().isBlocked
  }

  get settled(): Index | undefined {
    const { isRestorePending, lastApplied, lastStarted } = this.applier
    return this.isBlocked || isRestorePending() || lastStarted() > lastApplied() ? undefined : lastApplied()
  }

  canCompareWith(id: NodeId): boolean {
    return this.options.others.notes.isReadBy?.(id) !== false
  }

  overruleLog(position: LogPosition): void {
    this.options.machine.discardReplies()
    this.options.machine.restored(position)
    // An edit may yet stop the node at a later entry. The next start then needs the checkpoint again.
    this.requiredSnapshot.require(Math.max(position.index, this.options.lastAtStart))
  }

  rejectReplay(reason: string): void {
    if (!this.failIfAlone(reason)) this.stopAsDiverged(reason, "Diverged")
    this.wakeAll()
  }

  wakeApplier(): void {
    this.applier.wake()
  }

  private listenToQueues(): void {
    const { machine } = this.options
    machine.parts?.queues?.listen({
      controlOf: this.controlOf,
      onFailed: (index, reply) => {
        this.log.recordFailure(index, reply)
        this.applier.wake()
      },
      onUnsupported: (index, detail) => {
        // Disable snapshots. They would be inconsistent, because the other state machines have applied later entries.
        machine.markDiverged()
        this.block(`apply entry ${index}`, detail)
        this.applier.wake()
      },
      onDefect: (defect) => {
        this.defect = Effect.die(defect)
        this.applier.wake()
      }
    })
  }

  /** Stops applying entries until a snapshot is restored or the node restarts with another application version. */
  private block(task: string, detail: string): void {
    this.halt ??= "Blocked"
    this.reportBlocked(task, detail)
  }

  private reportBlocked(task: string, detail: string): void {
    this.haltReason = `the state machine cannot ${task}, and has stopped applying entries: ${detail}`
    this.log.recordBlocked(this.haltReason)
  }

  private wakeAll(): void {
    this.options.wake()
    this.applier.wake()
  }

  /** Stops the node, unless it has other members: they need its vote. Returns whether the node stops. */
  private failIfAlone(message: string): boolean {
    const { id, membership } = this.options.others
    if (!isSoleMember(membership(), id)) return false
    this.halt ??= "Blocked"
    this.defect = Effect.die(new Error(message, { cause: lasting }))
    return true
  }

  /** Handles an entry or a snapshot that needs another version of the application. */
  onUnsupported(task: string, detail: string): void {
    const hasServices = this.options.machine.parts !== undefined || this.fetch !== undefined
    if (!hasServices || !this.failIfAlone(`it cannot ${task}: ${detail}`)) this.block(task, detail)
  }

  /** Like `onUnsupported`, but fetches the typed state of another member if that gets this node past the entry. */
  onUnsupportedEntry(index: Index, why: string, needsTypedState: boolean): void {
    const task = `apply entry ${index}`
    if (!needsTypedState || this.fetch === undefined) return this.onUnsupported(task, why)
    if (!this.failIfAlone(`it cannot ${task}: ${this.replay?.withRemedy(why) ?? why}`)) this.fetch.start(index, why)
  }

  /** Handles divergence: from now on the state must not serve queries or be written to a snapshot. */
  private readonly onDiverged = (reason: string, majority: ReadonlyArray<NodeId> | undefined, id: string): void => {
    const { parts, states } = this.options.machine
    const isStored = states?.restoresOf(id) !== undefined
    if (!isStored && majority !== undefined && this.quarantine.covers(id)) return this.applier.wake()
    const wasMarked = states?.isDiverged(id)
    states?.markDiverged(id, majority === undefined)
    this.divergences.set(id, { reason, majority })
    // Start the rebuild again for each newly diverged part, so that the part's state is discarded. Otherwise the node
    // would trust the part's files after a restart.
    if (this.isDiverged() && states?.isDiverged(id) === wasMarked) return
    if (!this.isDiverged()) this.stopAsDiverged(reason, majority === undefined ? "Damaged" : "Diverged")
    if (parts?.queues?.canRepair(id) !== false) this.rebuild?.start(majority)
    this.applier.wake()
  }

  private stopAsDiverged(reason: string, halt: "Diverged" | "Damaged"): void {
    this.halt = halt
    this.options.machine.markDiverged()
    this.block(`continue after entry ${this.applier.lastApplied()}`, reason)
    this.check.waiters.rejectAll()
  }

  /** Saves a tied state if a rebuild or a fetch is about to replace it. */
  setAside(): Effect.Effect<void> {
    return this.isDiverged() || this.fetch?.isActive ? this.tiedState.save : Effect.void
  }

  /** Must be called when a snapshot from the leader arrives. */
  onInstall(snapshot: Snapshot): void {
    if (this.rebuild === undefined) this.check.markAsCopy(snapshot.index)
    else this.rebuild.onInstall(snapshot)
  }

  /** Ends a halt after a restore. `advance` moves the applier to `position`, and may run the loop. */
  onRestored(position: LogPosition, advance: () => void): void {
    const { machine } = this.options
    const wasDiverged = this.isDiverged()
    if (wasDiverged) this.check.forgetOwnHashes()
    this.halt = undefined
    machine.states?.restored()
    advance()
    if (wasDiverged) machine.discardReplies()
    this.resume(position)
    const remaining = [...this.divergences].filter(([id]) => machine.states?.isDiverged(id) === true)
    this.divergences.clear()
    for (const [id, { majority, reason }] of remaining) this.onDiverged(reason, majority, id)
  }

  /** Continues from a restored or fetched state, once the applier is at its `position`. */
  resume(position: LogPosition): void {
    this.haltReason = undefined
    this.fetch?.finish()
    this.replay?.onRestored(position.index)
    this.check.onRestored()
    const why = this.options.machine.restored(position)
    if (why !== undefined) this.onUnsupported(`apply entry ${this.applier.lastApplied() + 1}`, why)
    this.options.wake()
  }
}
