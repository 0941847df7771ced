/**
 * Rebuilds a diverged state from the snapshot of a member that agrees with the majority. See `StateMachine.Repair`.
 *
 * The node's own snapshot may have been taken after the divergence, and its own log would give the same wrong result
 * again. The fetched snapshot includes every entry that this node has applied, so the state only moves forward. The
 * node then replaces its own snapshot, so that it never sends the diverged state to another member or to a backup.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { Snapshot } from "../../../engine/data/Log.ts"
import type { Index, LogPosition, NodeId } from "../../../engine/data/LogPosition.ts"
import type { State } from "../../../engine/data/State.ts"
import { Backoff } from "../../../shared/Backoff.ts"
import { type Repair, SnapshotUnsupported, type VerifyPlan } from "../../../StateMachine.ts"
import type { OperatorStore } from "../../alarms/operatorStore.ts"
import type { EngineClock } from "../../clocks/engineClock.ts"
import type { ApplyTarget } from "../../machine/applyTarget.ts"
import type { SnapshotExport } from "../../machine/snapshotExport.ts"
import type { DivergenceCheck } from "../divergence/divergenceCheck.ts"
import { FetchFailed, type PeerSnapshots } from "./peerSnapshots.ts"
import { VerifyOnSend } from "./verifyOnSend.ts"

/** The node's components that a rebuild uses. */
export interface Parts {
  readonly repair: Repair
  readonly peers: PeerSnapshots
  readonly exporter: Pick<SnapshotExport, "read">
  readonly current: { readonly state: Pick<State, "commit" | "id" | "leader" | "snapshot"> }
  /** Whether this node forwards commands to the leader. */
  readonly forwards: boolean
  /** Persists `installedAt` and `suspectUpTo`. Point-in-time recovery also reads `suspectUpTo`. */
  readonly record: Pick<OperatorStore, "flush" | "read" | "write">
  /** Requests a snapshot, and waits until it is durable or has failed. */
  readonly takeSnapshot: Effect.Effect<unknown>
  /** Requests an entry without a command, if this node is the leader and has applied its whole log. */
  readonly requestEntry: () => void
}

export interface Options extends Parts {
  readonly clock: Pick<EngineClock, "now">
  readonly machine: Pick<ApplyTarget, "parts" | "restore" | "states">
  /** The members that hold state, including this node. */
  readonly members: () => ReadonlyArray<NodeId>
  readonly check: Pick<
    DivergenceCheck,
    "awaitsComparison" | "compareSoon" | "isDisputedWithout" | "markAsCopy" | "marks" | "onVerified"
  >
  readonly applier: ApplierControl
}

/** A repair's access to the applier. */
export interface ApplierControl {
  readonly lastApplied: () => Index
  readonly isDiverged: () => boolean
  /** Whether a snapshot from the leader waits to be restored. */
  readonly isRestorePending: () => boolean
  /** Runs an effect while the applier does not use the state machine. */
  readonly exclusively: <A, E>(effect: Effect.Effect<A, E>) => Effect.Effect<A, E>
  readonly onRestored: (position: LogPosition) => void
}

/** The delay between attempts, in milliseconds. It also applies between rebuilds if the state keeps diverging. */
const backoffLimits = { first: 1000, longest: 300_000 }

/** The interval at which log and snapshot progress is checked, in milliseconds. */
const pollInterval = 50

/** How long an attempt waits for this node's log to reach the fetched snapshot, in milliseconds. */
const catchUpTimeout = 10_000

/** The delay before each attempt to replace an installed snapshot, in milliseconds. */
const replaceDelay = 1000

/** The delay before each attempt to verify a copied state, in milliseconds. */
const verifyDelay = 1000

/** `Repair.verify`, with a defect reported as a failure. */
const verifyOf = ({ verify }: Repair) => verify && Effect.catchDefect(verify, () => Effect.succeed(false))

/** `Repair.planVerify`, with its default. A defect postpones the decision. */
const planOf = ({ planVerify }: Repair): Effect.Effect<VerifyPlan> =>
  Effect.catchDefect(planVerify ?? Effect.succeed("run" as const), () => Effect.succeed("wait" as const))

export class Rebuild {
  readonly verifyOnSend = new VerifyOnSend()
  private readonly options: Options
  private readonly isWanted = Latch.makeUnsafe()
  /** Opened when an installed snapshot becomes suspect. */
  private readonly hasNewSuspect = Latch.makeUnsafe()
  /** Opened for each snapshot that this node copies, and at startup. */
  private readonly hasCopied = Latch.makeUnsafe(true)
  private readonly backoff = new Backoff(backoffLimits)
  private readonly verifyBackoff = new Backoff(backoffLimits)
  private nextAttemptAt = Number.NEGATIVE_INFINITY
  /**
   * The members that are known to agree with the majority. Undefined if the state machine itself reported the
   * divergence.
   */
  private sources: ReadonlyArray<NodeId> | undefined
  /** A snapshot of this node up to this index may contain the diverged state. */
  private suspectUpTo: Index = -1
  /**
   * The index of a snapshot that was installed from the leader and is still unchecked; 0 if there is none. The
   * divergence check compares live states, not snapshot files. A part may keep its own files during an install, and
   * then nothing checks that part's section of the snapshot.
   */
  private installedAt: Index
  /** Open while the snapshot at `installedAt` is restored but not yet replaced. */
  private readonly hasUncompared = Latch.makeUnsafe()
  /** The index of the last fetched snapshot. A restore that fails halfway leaves some state machines at this index. */
  private fetchedUpTo: Index = 0
  /** Whether a rebuild has copied an unverified state. `Repair.planVerify` does not apply to that copy. */
  private mustVerify = false

  constructor(options: Options) {
    this.options = options
    const { applier, check, current, members, record } = options
    const stored = record.read("suspectUpTo")
    const { index } = current.state.snapshot
    // The restart has replaced the discarded state, so only the existing snapshot is suspect.
    if (typeof stored === "number" && index > 0 && index <= stored) this.suspectUpTo = index
    const installedAt = record.read("installedAt")
    // Cap `installedAt` at the stored snapshot's index, because a crash may have prevented the install.
    this.installedAt = typeof installedAt === "number" ? Math.min(installedAt, index) : 0
    options.peers.source = {
      ...options,
      snapshotIndex: () => current.state.snapshot.index,
      verify: () => this.verify,
      verifyOnRequest: verifyOf(options.repair),
      trustedIndex: (to) =>
        applier.isDiverged() || this.hasSuspectSnapshot || check.isDisputedWithout(to)
          ? undefined
          : applier.lastApplied(),
      awaitsComparison: (to) => {
        const { id, snapshot } = current.state
        return check.awaitsComparison(snapshot.index, members().filter((each) => each !== id && each !== to))
      }
    }
  }

  /** Starts a rebuild. The applier must have stopped applying entries. */
  start(sources: ReadonlyArray<NodeId> | undefined): void {
    this.sources = sources
    this.isWanted.openUnsafe()
  }

  /** See `RepairControl.retryRebuild`. */
  readonly retry = (): void => {
    this.backoff.succeeded()
    if (this.nextAttemptAt > this.options.clock.now()) this.isWanted.openUnsafe()
    this.nextAttemptAt = Number.NEGATIVE_INFINITY
  }

  /** Must be called when a snapshot from the leader arrives. */
  onInstall({ index }: Snapshot): void {
    this.setInstalledAt(index)
    this.markAsCopy(index, true)
  }

  /** Must be called when the node has restored its stored snapshot, at startup or after an install. */
  onSnapshotRestored(index: Index): void {
    if (this.installedAt === 0) return
    if (index > this.installedAt || this.options.machine.states?.hasKeptDisk() === true) this.hasUncompared.openUnsafe()
    else this.setInstalledAt(0)
  }

  /**
   * Must be called when another member's state machine `id` may have diverged. That member may have supplied the
   * installed snapshot.
   */
  onPeerDiverged(id: string): void {
    if (this.options.machine.states?.restoresOf(id) !== undefined) this.suspectInstalled()
  }

  private setInstalledAt(installedAt: Index): void {
    this.installedAt = installedAt
    this.hasUncompared.closeUnsafe()
    this.options.record.write({ installedAt })
  }

  private suspectInstalled(): void {
    const { installedAt, options: { record } } = this
    if (installedAt <= Math.max(0, this.suspectUpTo)) return
    this.suspectUpTo = installedAt
    const stored = record.read("suspectUpTo")
    if (typeof stored !== "number" || stored < installedAt) record.write({ suspectUpTo: installedAt })
    this.hasNewSuspect.openUnsafe()
  }

  /**
   * Replaces the leader's unchecked snapshot (`installedAt`) with this node's own, once a later entry is applied. This
   * is a precaution: if this node is down, it can miss the report that the leader had diverged. Point-in-time recovery
   * treats the replaced snapshot as suspect.
   */
  private readonly replaceInstalled = Effect.gen({ self: this }, function*() {
    const { applier, current, takeSnapshot } = this.options
    yield* Effect.andThen(this.hasUncompared.await, Effect.sleep(replaceDelay))
    if (!this.hasUncompared.isOpen()) return
    const isReplaced = () => current.state.snapshot.index > this.installedAt
    if (!isReplaced() && applier.lastApplied() > this.installedAt && !applier.isDiverged()) yield* takeSnapshot
    if (!isReplaced()) return
    this.suspectInstalled()
    this.setInstalledAt(0)
  })

  private markAsCopy(index: Index, verifies: boolean): void {
    const { check, repair } = this.options
    check.markAsCopy(index, verifies && repair.verify !== undefined)
    this.hasCopied.openUnsafe()
  }

  /** Runs the rebuilds. Dies only on a defect in the state machine. */
  get run(): Effect.Effect<never> {
    return Effect.raceAllFirst([
      this.verifyOnSend.run(
        verifyOf(this.options.repair),
        planOf(this.options.repair),
        () => this.options.check.compareSoon()
      ),
      Effect.forever(this.verifyCopy),
      Effect.forever(this.replaceInstalled),
      Effect.forever(Effect.andThen(this.replaceSnapshot, this.rebuild))
    ])
  }

  /** `Repair.verify`. Undefined if there is no third member that could contradict the source of a snapshot. */
  private get verify(): Effect.Effect<boolean> | undefined {
    const { members, repair } = this.options
    return members().length > 2 ? verifyOf(repair) : undefined
  }

  /** The leader, if this node is a follower that cannot propose commands. */
  private get delegate(): NodeId | undefined {
    const { current: { state: { id, leader } }, forwards } = this.options
    return forwards || leader === id ? undefined : leader
  }

  /** Makes the leader run `Repair.verify` for this node; see `RepairControl`. */
  readonly verifyOnLeader: Effect.Effect<boolean> = Effect.gen({ self: this }, function*() {
    const { delegate, options: { applier, current } } = this
    // Pass the commit index, because an earlier `verify` command may already be scanning this node's state.
    const index = delegate === undefined
      ? undefined
      : yield* this.options.peers.verifyOn(delegate, current.state.commit)
    if (index === undefined) return false
    while (applier.lastApplied() < index) yield* Effect.sleep(pollInterval)
    return true
  })

  /**
   * Runs `verify`, or delegates it to the leader if this node cannot propose commands. Returns an index at or after the
   * verify command's entry, or undefined on failure.
   */
  private runVerify(): Effect.Effect<Index | undefined> {
    const { delegate, options: { applier }, verify } = this
    if (verify === undefined) return Effect.succeed(applier.lastApplied())
    if (delegate !== undefined) return this.options.peers.verifyOn(delegate, applier.lastApplied())
    return Effect.map(verify, (isApplied) => isApplied ? applier.lastApplied() : undefined)
  }

  /** Verifies a copied state if that is required, so that later comparisons can confirm it. */
  private readonly verifyCopy = Effect.gen({ self: this }, function*() {
    const { applier, check, clock, current, members } = this.options
    yield* this.hasCopied.await
    const commit = current.state.commit
    yield* Effect.sleep(verifyDelay)
    // Wait until this node has caught up. Otherwise `verify` would time out, and each retry would add another scan.
    const isReady = applier.lastApplied() >= commit && !applier.isDiverged() && !applier.isRestorePending()
    if (check.marks.needsVerify && !(isReady && members().includes(current.state.id))) return
    this.hasCopied.closeUnsafe()
    if (!check.marks.needsVerify) return
    const plan = this.mustVerify ? "run" : yield* planOf(this.options.repair)
    if (plan === "wait") return void this.hasCopied.openUnsafe()
    const verifiedAt = plan === "skip" ? applier.lastApplied() : yield* this.runVerify()
    if (verifiedAt === undefined) {
      // Back off, because a timed-out scan keeps running on every member. Frequent retries could starve all commands.
      yield* Effect.timeoutOption(this.hasCopied.await, this.verifyBackoff.failed(clock.now()))
      return void this.hasCopied.openUnsafe()
    }
    this.verifyBackoff.succeeded()
    if (this.hasCopied.isOpen()) return
    this.mustVerify = false
    if (check.marks.needsVerify) check.onVerified(verifiedAt)
  })

  /** Whether this node's snapshot may still contain a diverged state. */
  get hasSuspectSnapshot(): boolean {
    return this.options.current.state.snapshot.index <= this.suspectUpTo
  }

  private readonly rebuild = Effect.gen({ self: this }, function*() {
    const { applier, clock, record, repair } = this.options
    yield* Effect.raceFirst(this.isWanted.await, this.hasNewSuspect.await)
    this.hasNewSuspect.closeUnsafe()
    if (!this.isWanted.isOpen()) return
    this.isWanted.closeUnsafe()
    yield* applier.exclusively(Effect.suspend(() => {
      // Discard nothing if a snapshot from the leader has already repaired the state.
      if (!applier.isDiverged()) return Effect.void
      // Do not lower `suspectUpTo`: it may refer to an installed snapshot that is not restored yet.
      if (this.suspectUpTo > applier.lastApplied()) return repair.discard
      this.suspectUpTo = applier.lastApplied()
      record.write({ suspectUpTo: this.suspectUpTo })
      return repair.discard
    }))
    while (applier.isDiverged() && !this.isWanted.isOpen()) {
      const delay = this.nextAttemptAt - clock.now()
      if (delay > 0) yield* Effect.timeoutOption(this.isWanted.await, delay)
      if (this.isWanted.isOpen()) break
      yield* this.attempt
      this.nextAttemptAt = clock.now() + this.backoff.failed(clock.now())
    }
    if (!applier.isDiverged()) repair.onRebuilt?.()
  })

  /** Replaces a suspect snapshot, unless another rebuild is requested first. */
  private readonly replaceSnapshot = Effect.gen({ self: this }, function*() {
    const { applier, requestEntry, takeSnapshot } = this.options
    while (this.hasSuspectSnapshot && !this.isWanted.isOpen()) {
      // A new snapshot needs a new index. An idle leader therefore appends an entry, because another member may be
      // waiting for the leader's snapshot.
      if (applier.lastApplied() > this.suspectUpTo) yield* Effect.raceFirst(takeSnapshot, this.isWanted.await)
      else requestEntry()
      yield* Effect.sleep(pollInterval)
    }
  })

  /** Tries each source until the state is rebuilt. */
  private readonly attempt = Effect.gen({ self: this }, function*() {
    const { applier, current, members } = this.options
    const others = members().filter((id) => id !== current.state.id)
    const agreeing = others.filter((id) => this.sources?.includes(id) === true)
    const sources = agreeing.length > 0 ? agreeing : others
    const failures: Array<string> = []
    for (const source of sources) {
      const failure = yield* applier.exclusively(this.restoreFrom(source)).pipe(
        Effect.as(undefined),
        Effect.catch(({ message }) => Effect.succeed(message))
      )
      if (failure === undefined) return
      failures.push(failure)
    }
    yield* Effect.logWarning(
      `this node cannot rebuild its state yet: ${failures.join("; ") || "there is no other member"}. It retries in ` +
        `${this.backoff.millis} ms. A restart rebuilds the state from this node's own snapshot and log instead`
    )
  })

  private readonly restoreFrom = Effect.fnUntraced({ self: this }, function*(source: NodeId) {
    const { applier, current, machine, record } = this.options
    if (!applier.isDiverged() || this.isWanted.isOpen()) return
    const atLeast = Math.max(1, applier.lastApplied(), this.fetchedUpTo)
    // Skip `verify` unless a diverged part needs it. `verify` appends a command, so the snapshot would be ahead of this
    // node's intact parts, and the restore would replace their files too.
    const skipsVerify = machine.parts?.queues?.rebuildsVerifiablePart() === false
    // Abandon the fetch if another part diverges. That part must be discarded immediately, and the source can take
    // minutes to prepare its snapshot.
    const fetched = yield* Effect.raceFirst(
      this.options.peers.fetch(source, { atLeast, skipsVerify }),
      Effect.as(this.isWanted.await, undefined)
    )
    if (fetched === undefined) return
    const { bytes, isVerified, position } = fetched
    // Wait for the commit index, so that any later snapshot from the leader is newer than the fetched snapshot.
    for (let waited = 0; current.state.commit < position.index; waited += pollInterval) {
      if (waited >= catchUpTimeout) return yield* new FetchFailed({ message: `its log is behind that of ${source}` })
      yield* Effect.sleep(pollInterval)
    }
    // Stop if a snapshot from the leader is pending, because it repairs the state too. If it is older than the fetched
    // snapshot, restoring both would undo entries.
    if (applier.isRestorePending()) return
    this.fetchedUpTo = position.index
    this.mustVerify ||= !isVerified
    this.markAsCopy(position.index, !isVerified)
    yield* record.flush
    yield* Effect.catchDefect(
      machine.restore(bytes, position),
      (defect) => defect instanceof SnapshotUnsupported ? Effect.fail(defect) : Effect.die(defect)
    )
    applier.onRestored(position)
    yield* Effect.logWarning(
      `this node has rebuilt its state from the snapshot of ${source} at entry ${position.index}`
    )
  })
}
