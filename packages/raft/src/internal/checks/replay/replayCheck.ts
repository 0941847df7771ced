/**
 * The replay check keeps a restart with edited handlers from changing what earlier commands did.
 *
 * - A node stores its latest hashes as a baseline, and must reproduce them when it replays its log.
 * - A sole member also saves a checkpoint after each change, which overrules a differing replay. In a larger
 *   cluster, each member would switch to the new handlers at a different entry. There the checkpoint is only a
 *   reference, with which a replay is compared if a new state schema makes the hashes incomparable.
 * - If an edited handler runs after the baseline, a member compares its state with its peers; see
 *   `peerCheck.ts`.
 *
 * Only a differing hash or a missing migration stops a node. Where nothing can be compared, the node reports that.
 */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as Log from "../../../engine/data/Log.ts"
import type { Index, LogPosition } from "../../../engine/data/LogPosition.ts"
import { reachable } from "../../../engine/data/membership/Membership.ts"
import type { Options as Config } from "../../../RaftConfig.ts"
import type { NamedFiles } from "../../../Storage.ts"
import type { Alarms } from "../../alarms/alarms.ts"
import { formOf, type ReplayTrace, type ServiceHashes } from "../../machine/replayTrace.ts"
import { isSoleMember } from "../../machine/stateHolders.ts"
import type { TypedMachine } from "../../machine/typedMachine.ts"
import type { EngineClock } from "../../primitives/engineClock.ts"
import { WorkMeter } from "../../primitives/timeBudget.ts"
import * as Checkpoint from "./checkpoint.ts"
import { CheckpointSchedule, type SaveResult } from "./checkpointSchedule.ts"
import { EditedHandlers } from "./editedHandlers.ts"
import { type Control as PeerControl, PeerCheck } from "./peerCheck.ts"
import * as Advice from "./replayAdvice.ts"
import { type Baseline, type Options as RecordOptions, ReplayRecord } from "./replayRecord.ts"
import { atBaseline } from "./verdicts.ts"

/** The replay check's access to the applier. */
export interface Control extends PeerControl {
  /** The last applied index; undefined while the state is changing, or the node is blocked. */
  readonly settled: () => Index | undefined
  /** Called when a checkpoint has replaced the state, so that the log no longer leads to it. */
  readonly onReplaced: (position: LogPosition) => void
  readonly block: (reason: string) => void
}

export interface Options extends RecordOptions {
  readonly typed: TypedMachine
  readonly clock: Pick<EngineClock, "now">
  /** The ID of the typed services in the divergence check. */
  readonly machine: string
  readonly files: NamedFiles | undefined
  readonly alarms: Pick<Alarms, "raise" | "resolve">
  readonly config: Pick<Config, "acceptReplay" | "requestTimeout">
  /** The node's `version` attribute. */
  readonly version: string | undefined
  readonly applier: () => Control
}

interface Comparison {
  readonly index: Index
  readonly checkpoint: Checkpoint.Checkpoint
  readonly services: ReadonlyArray<string>
}

/** How many captures wait for the other members' hashes. */
const maxCaptures = 8

const never = Number.POSITIVE_INFINITY

export class ReplayCheck {
  readonly machine: string
  private readonly options: Options
  private readonly trace: ReplayTrace
  private readonly record: ReplayRecord
  private readonly handlers: EditedHandlers
  private readonly lastAtStart: Index
  /** The baselines that the replay has not reached yet. */
  private pending: ReadonlyArray<Baseline>
  /** Set once a baseline has turned out to be incomparable: the reference to reach, and the services to compare. */
  private comparison: Comparison | undefined
  private captures: ReadonlyArray<readonly [Index, ReplayTrace["latest"]]> = []
  /** `ReplayTrace.activity` at the latest baseline, and at the latest confirmed one. */
  private covered = { latest: 0, confirmed: 0 }
  /** `ReplayTrace.activity` at the latest checkpoint. */
  private saved = 0
  /** The services whose replay an edited handler has changed, before the checkpoint overruled it. */
  private rewritten: ReadonlyArray<string> = []
  private readonly saves: CheckpointSchedule
  readonly peers: PeerCheck
  /** The message about a baseline that the replay has not reproduced, if the operator has not accepted that. */
  private contradiction: string | undefined
  /** The last index at which this node's state differed from another member's for an unknown reason. */
  private contestedAt: Index = 0

  constructor(options: Options) {
    this.options = options
    this.machine = options.machine
    this.trace = options.typed.trace
    this.lastAtStart = options.current.state.log.last
    this.record = new ReplayRecord(options)
    this.handlers = new EditedHandlers(this.trace, this.record, options.version)
    this.peers = new PeerCheck({
      ...options,
      handlers: this.handlers,
      accepts: (index) => this.accepts(index),
      onDifferent: (index) => this.blockAsEdited(index),
      contradiction: () => this.contradiction,
      block: (reason) => this.block(reason)
    })
    this.pending = this.record.value.baselines
    this.saves = new CheckpointSchedule(options.clock, this.saveIfChanged)
    if (this.isAlone && this.checkpoint !== undefined) this.trace.skipUpTo = this.stop
  }

  /** Must run before the node starts a term or applies an entry. */
  readonly prepare = Effect.gen({ self: this }, function*() {
    const { files, record } = this.options
    if (this.isAlone) yield* record.flush
    const kept = this.checkpoint ?? this.record.value.reference?.checkpoint
    if (files !== undefined && this.record.wasStored) yield* Checkpoint.prune(files, kept)
  })

  /** Whether no other member holds a state. */
  private get isAlone(): boolean {
    const { id, log } = this.options.current.state
    return isSoleMember(Log.membership(log), id)
  }

  private get checkpoint(): Checkpoint.Checkpoint | undefined {
    return this.record.value.baselines[0]?.checkpoint
  }

  /** Extends the reason why the next entry cannot be applied. A clean stop helps only if no checkpoint lies ahead. */
  withRemedy(reason: string): string {
    return this.pending.some(({ checkpoint }) => checkpoint !== undefined) ? reason : `${reason}. ${Advice.redeploy}`
  }

  /** The index at which the applier must call `next`; infinity if there is none. */
  get stop(): Index {
    return Math.min(this.pending[0]?.index ?? never, this.comparison?.index ?? never)
  }

  /** Whether an edited handler has run, and has not matched a hash since. */
  get isUnverified(): boolean {
    return this.trace.unverified.size > 0
  }

  /** Whether the state may be written to a snapshot. */
  get isChecked(): boolean {
    return this.stop === never && !this.isUnverified
  }

  /** Whether `stop` is committed. A node without a leader cannot reach its baseline, and still serves stale reads. */
  get isDue(): boolean {
    return this.stop <= this.options.current.state.commit
  }

  /** Must be called between batches. Returns the task that the applier must run before it continues. */
  next(applied: Index): Effect.Effect<void> | undefined {
    if (this.trace.activity > this.saved && !this.saves.isRequested && this.isAlone) this.saves.request()
    const [baseline] = this.pending
    if (baseline?.index === applied) return this.check(baseline)
    if (this.comparison?.index === applied) return this.compare(this.comparison)
    this.peers.reached(applied)
    if (!this.isUnverified) return undefined
    if (this.isAlone) return baseline === undefined ? this.continueAlone() : undefined
    if (!this.options.applier().isBlocked()) this.peers.start()
    return undefined
  }

  /** Must be called when a snapshot has replaced the state. */
  onRestored(index: Index): void {
    this.pending = this.pending.filter((baseline) => baseline.index > index)
    if (this.comparison !== undefined && this.comparison.index <= index) this.comparison = undefined
    this.captures = []
    this.contradiction = undefined
    this.covered = { latest: 0, confirmed: 0 }
    this.saved = 0
    this.trace.onRestored()
    if (index > this.lastAtStart) this.resolveAlarm()
  }

  private hash(meter = new WorkMeter(this.options.clock)): Effect.Effect<ServiceHashes> {
    const state = this.options.typed.keep()
    return this.trace.hash({ form: state.form, bytes: () => meter.steps(state.bytes) })
  }

  private readonly check = Effect.fnUntraced({ self: this }, function*(baseline: Baseline) {
    const [{ checkpoint, hashes, index }, { files, typed }, { skipped }] = [baseline, this.options, this.trace]
    if (this.record.isDropped(baseline) && skipped === undefined) return this.pass(baseline, false)
    const replayed = yield* this.hash()
    const services = Object.keys(hashes)
    const changed = services.filter((id) => replayed[id] !== hashes[id])
    // Hashes of different state schemas cannot be compared.
    const differing = changed.filter((id) => formOf(replayed[id] ?? "") === formOf(hashes[id] ?? ""))
    const reshaped = changed.filter((id) => replayed[id] !== undefined && !differing.includes(id))
    let remedy = this.isAlone ? Advice.redeploy : Advice.memberRemedy
    const judge = (hasCheckpoint: boolean) => atBaseline({
      replay: differing.length > 0 ? "Different" : changed.length > 0 ? "Incomparable" : "Equal",
      hasSkipped: skipped !== undefined,
      hasCheckpoint,
      isAlone: this.isAlone,
      isAccepted: this.accepts(index),
      isConfirmed: baseline.isConfirmed,
      isEdited: baseline.code !== this.handlers.code
    })
    if (checkpoint && files && judge(true) === "LoadCheckpoint") {
      const failure = yield* Checkpoint.load(files, checkpoint, typed)
      if (failure === undefined) return yield* this.adopt(baseline, replayed)
      const mayBlock = skipped === undefined && !this.accepts(index)
      if (mayBlock && (yield* this.blockIfUnmigrated(reshaped, index, failure))) return
      remedy = Advice.unusable(failure)
    }
    const verdict = judge(false)
    if (verdict === "BlockUnsupported") return this.block(`${skipped}. ${remedy}`)
    if (verdict !== "Pass") {
      const message = Advice.differs(differing, index)
      if (verdict === "Accept") yield* Effect.logWarning(`${message}. RAFT_ACCEPT_REPLAY accepts that`)
      else {
        const last = this.isAlone ? this.lastAtStart : this.pending.at(-1)?.index ?? index
        this.contradiction = `${message}. ${remedy}. ${Advice.acceptWith(last)}`
        if (verdict === "Block") return this.block(this.contradiction)
        yield* this.alarm(differing, `${message}. A handler is not deterministic, or uses code that was edited`)
      }
    }
    const compared = services.filter((id) => !changed.includes(id) || differing.includes(id))
    this.handlers.onMatched(compared)
    // The cause may be an edited constant. The peers can show that, at this start and at the next.
    const needsPeers = verdict === "AskPeers"
    if (needsPeers) this.handlers.suspect(differing, index)
    else if (differing.length > 0 && !this.isAlone) this.handlers.trust()
    if (changed.length === 0) this.cover(this.trace.activity, baseline.isConfirmed)
    if (changed.length === 0 && checkpoint !== undefined) this.saved = this.trace.activity
    const reference = checkpoint === undefined ? this.record.value.reference : { index, checkpoint }
    if (reshaped.length > 0 && !this.isAlone && reference !== undefined && reference.index >= index) {
      this.comparison = { ...reference, services: reshaped }
    }
    this.pass(baseline, differing.length === 0 || needsPeers)
  })

  /** Compares the replay with the reference. Loading migrates it, which makes the hashes comparable. */
  private readonly compare = Effect.fnUntraced({ self: this }, function*({ checkpoint, index, services }: Comparison) {
    const { files, typed } = this.options
    if (files !== undefined && !this.accepts(index)) {
      const replayed = yield* this.hash()
      const failure = yield* Checkpoint.load(files, checkpoint, typed)
      if (failure === undefined) {
        const loaded = yield* this.hash()
        const differing = Object.keys(loaded).filter((id) => loaded[id] !== replayed[id])
        if (differing.length > 0) {
          return this.block(`${Advice.differs(differing, index)}. ${Advice.memberRemedy}. ${Advice.acceptWith(index)}`)
        }
        this.handlers.onMatched(Object.keys(loaded))
      } else if (yield* this.blockIfUnmigrated(services, index, failure)) return
    }
    this.comparison = undefined
  })

  /**
   * Without a readable checkpoint, a member continues only if the handlers of these services are unchanged. A sole
   * member stops, because its checkpoint is the only copy of the state that it has served.
   */
  private blockIfUnmigrated(services: ReadonlyArray<string>, index: Index, failure: string): Effect.Effect<boolean> {
    const edited = services.filter((id) => this.isAlone || this.handlers.affects(id))
    if (services.length === 0 || Checkpoint.isNewer(failure)) return Effect.succeed(false)
    if (edited.length === 0) return Effect.as(this.alarm(services, Advice.reshaped(services)), false)
    this.block(`${Advice.unmigrated(edited)}. ${Advice.acceptWith(index)}. ${Advice.unusable(failure)}`)
    return Effect.succeed(true)
  }

  /**
   * Continues from the checkpoint, which has just replaced the replayed state. If the two differ, the commands after
   * the checkpoint may get other results too.
   */
  private readonly adopt = Effect.fnUntraced({ self: this }, function*(baseline: Baseline, replayed: ServiceHashes) {
    const loaded = yield* this.hash()
    const differing = Object.keys(loaded).filter((id) => loaded[id] !== replayed[id])
    const hasSkipped = this.trace.skipped !== undefined
    this.trace.onOverruled()
    // With unchanged sources, the cause may be a nondeterministic handler, and then no version could start.
    if (baseline.code === this.handlers.code) this.handlers.suspect(differing)
    else this.rewritten = differing
    this.pass(baseline, true)
    if (differing.length === 0 && !hasSkipped) return
    this.options.applier().onReplaced({ index: baseline.index, term: baseline.term })
    yield* Effect.logWarning(Advice.overruled(differing, baseline.index))
  })

  private pass(baseline: Baseline, isValid: boolean): void {
    this.pending = this.pending.slice(1)
    if (!isValid) this.record.update({ baselines: this.record.value.baselines.filter((each) => each !== baseline) })
    this.resolveAlarm()
  }

  /**
   * A sole member cannot compare its state. If an edited handler has applied an old entry that no hash covers, the node
   * reports that. It stops if the edit is known to change that service's state.
   */
  private continueAlone(): Effect.Effect<void> {
    const { handlers, handlers: { since, unverified }, lastAtStart } = this
    if (since > lastAtStart || this.accepts(since)) return Effect.sync(() => handlers.trust())
    if (this.rewritten.some((id) => handlers.hasRunIn(id))) {
      const message = `${Advice.unsaved(unverified, since)}. ${Advice.redeploy}. ${Advice.acceptWith(lastAtStart)}`
      return Effect.sync(() => this.block(message))
    }
    handlers.trust(unverified)
    return this.alarm(
      unverified,
      `${Advice.unchecked(unverified, since)}. \`effect-raft alarms clear\` clears this alarm`
    )
  }

  private accepts(index: Index): boolean {
    return index <= (this.options.config.acceptReplay ?? 0)
  }

  private alarm(about: ReadonlyArray<string>, message: string): Effect.Effect<void> {
    this.options.alarms.raise("replay", about.join(", "), message)
    return Effect.logError(message)
  }

  private block(reason: string): void {
    this.resolveAlarm()
    this.options.alarms.raise("replay", this.options.current.state.id, reason)
    this.options.applier().block(reason)
  }

  private resolveAlarm(): void {
    this.options.alarms.resolve("replay", this.options.current.state.id)
  }

  /** Must be called right after the divergence check has captured the state. Returns that capture. */
  onCaptured(index: Index): ReplayTrace["latest"] {
    if (this.stop === never) this.captures = [...this.captures.slice(1 - maxCaptures), [index, this.trace.latest]]
    return this.trace.latest
  }

  /** Must be called when this node is outvoted or tied. */
  onMismatch(index: Index): void {
    const { handlers: { since }, peers: { evidence } } = this
    if (this.options.applier().isBlocked()) return
    // Stop only beside a member without unverified handlers, so that a nondeterministic handler cannot stop them all.
    if (since <= index && evidence.hasReport(index, false) && !this.accepts(since)) return this.blockAsEdited(index)
    if (since > index && evidence.hasReport(index, true)) return
    // The next version must not be blamed for this difference.
    if (this.contestedAt === 0) {
      this.handlers.trust()
      const baselines = this.record.value.baselines.filter((each) => each.isConfirmed)
      this.record.update({ handlers: {}, baselines, reference: undefined })
      this.options.applier().wake()
    }
    this.contestedAt = Math.max(this.contestedAt, index)
  }

  private blockAsEdited(index: Index): void {
    const { since, unverified } = this.handlers
    this.block(`${Advice.disagrees(unverified, index)}. ${Advice.memberRemedy}. ${Advice.acceptWith(since)}`)
  }

  /** Stores a new baseline if there is one. `agreed` is the last index at which this node has matched a quorum. */
  onCompared(agreed: Index): void {
    // A quorum of members that have all replayed the same edit confirms nothing.
    if (agreed < this.contestedAt || this.peers.doubtsPast || this.options.applier().isBlocked()) return
    if (this.contestedAt > 0) this.handlers.store()
    this.contestedAt = 0
    const { isAlone, options: { current: { state: { log } } } } = this
    // With a witness, this node may be the only one in the quorum that has applied an entry.
    const needsOwn = isAlone || reachable(Log.membership(log)).some(({ isWitness }) => isWitness === true)
    for (const [index, { activity, hashes }] of this.captures) {
      const isConfirmed = index === agreed && !isAlone
      if (hashes === undefined || !(isConfirmed || (needsOwn && !this.isUnverified))) continue
      if (activity <= (isConfirmed ? this.covered.confirmed : this.covered.latest)) continue
      this.cover(activity, isConfirmed)
      this.store(index, { hashes, isConfirmed })
    }
  }

  private cover(activity: number, isConfirmed: boolean): void {
    this.covered = { latest: activity, confirmed: isConfirmed ? activity : this.covered.confirmed }
  }

  private store(index: Index, fields: Pick<Baseline, "checkpoint" | "hashes" | "isConfirmed">): void {
    const term = Log.termAt(this.options.current.state.log, index)
    if (typeof term !== "number") return
    this.record.add({ ...fields, index, term, code: this.handlers.code }, this.isAlone)
    this.resolveAlarm()
  }

  get run(): Effect.Effect<never> {
    return Effect.raceFirst(this.peers.run, this.saves.run)
  }

  /** At the start of a shutdown, waits until a quorum confirms the commands so far. The caller limits the wait. */
  readonly confirm = Effect.suspend(() => {
    const { applier, current } = this.options
    if (!this.isUndisputedMember || this.trace.activity <= this.covered.confirmed) return Effect.void
    const agreement = applier().awaitAgreement(applier().settled() ?? current.state.applied)
    return Effect.andThen(Effect.raceFirst(agreement, this.peers.awaitIsolation), Effect.yieldNow)
  })

  /** Whether this node has peers, and no reason to doubt its state. */
  get isUndisputedMember(): boolean {
    return !this.isAlone && this.contestedAt === 0 && !this.options.applier().isBlocked()
  }

  /**
   * At the end of a member's shutdown, stores its own hashes unless a baseline covers all commands, and then the
   * reference. If the process is killed during the longer second step, the hashes are already stored.
   */
  readonly saveAsMember = Effect.gen({ self: this }, function*() {
    const { options: { applier, current, files, record, typed }, trace: { activity } } = this
    const index = applier().settled()
    if (index === undefined || index <= current.state.snapshot.index || !this.isChecked) return
    const [term, state] = [Log.termAt(current.state.log, index), typed.encode()]
    const hashes = activity > this.covered.latest ? yield* this.hash() : {}
    if (typeof term !== "number" || !this.isUndisputedMember) return
    if (activity > this.covered.latest && Object.keys(hashes).length > 0) {
      this.store(index, { hashes, isConfirmed: false })
    }
    // A later baseline would discard the reference.
    this.cover(never, true)
    yield* record.flush
    const { baselines, reference } = this.record.value
    const isReplayed = baselines.some((each) => each.index > current.state.snapshot.index)
    if (files === undefined || this.checkpoint !== undefined || !isReplayed) return
    const checkpoint = yield* Checkpoint.save(files, state, reference?.checkpoint)
    if (checkpoint !== undefined && this.isUndisputedMember) {
      this.record.update({ reference: { index, term, checkpoint } })
    }
  })

  /** At the end of a shutdown, saves a sole member's checkpoint. */
  get saveCheckpoint(): Effect.Effect<void> {
    return Effect.suspend(() => {
      // Only this version of `due` can tell that the ticks since the last checkpoint have changed nothing.
      if (this.isAlone && this.handlers.hasDue) this.trace.activity++
      return Effect.asVoid(this.saves.saveNow)
    })
  }

  /** Saves a sole member's checkpoint, or only its hashes if the storage has no `files`. */
  private readonly saveIfChanged: Effect.Effect<SaveResult> = Effect.gen({ self: this }, function*() {
    const { options: { applier, current, files, record, typed }, trace: { activity } } = this
    const result = { hasFailed: false, bytes: 0, meter: new WorkMeter(this.options.clock) }
    // If the state is changing or unchecked, `next` requests another save.
    const index = applier().settled()
    if (index === undefined || !this.isAlone || !this.isChecked || activity <= this.saved) return result
    // An edit may yet stop the replay. The previous version then needs its own checkpoint.
    if (index < this.lastAtStart) return result
    this.saved = activity
    if (index <= current.state.snapshot.index) return result
    const state = Stream.tap(typed.encode(result.meter), ({ length }) => Effect.sync(() => result.bytes += length))
    const hashes = yield* this.hash(result.meter)
    if (Object.keys(hashes).length === 0) return result
    const checkpoint = files && (yield* Checkpoint.save(files, state, this.checkpoint))
    if (!this.isAlone) return result
    this.cover(Math.max(activity, this.covered.latest), false)
    this.store(index, { hashes, isConfirmed: false, ...(checkpoint && { checkpoint }) })
    // The next save overwrites the previous file, so the stored record must no longer refer to it.
    yield* record.flush
    result.hasFailed = files !== undefined && checkpoint === undefined
    if (result.hasFailed) this.saved = 0
    return result
  })
}
