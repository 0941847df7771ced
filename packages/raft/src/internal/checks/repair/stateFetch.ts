/**
 * Gets a node past a typed command that its version cannot apply, with the typed state of a member that has applied it.
 *
 *     fetch the state at a later index ─► apply the log up to it, without typed commands ─► serve, and take a snapshot
 *
 * The session table and the parts reach that index from the node's own log, so no database is copied. Requests wait in
 * the meantime. The node counts as blocked only if no member supplies a state that this version can read.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Log from "../../../engine/data/Log.ts"
import type { Index, LogPosition, NodeId } from "../../../engine/data/LogPosition.ts"
import type { State } from "../../../engine/data/State.ts"
import { Backoff } from "../../../shared/Backoff.ts"
import { SnapshotUnsupported } from "../../../StateMachine.ts"
import type { OperatorStore } from "../../alarms/operatorStore.ts"
import type { TypedState } from "../../machine/applyTarget.ts"
import type { SnapshotExport } from "../../machine/snapshotExport.ts"
import type { PeerSnapshots } from "./peerSnapshots.ts"
import type { Options as RebuildOptions } from "./rebuild.ts"
import * as StateSource from "./stateSource.ts"

/** The node's components that a fetch uses. */
export interface Parts {
  readonly typed: TypedState
  readonly peers: PeerSnapshots
  readonly exporter: Pick<SnapshotExport, "chunkLimit">
  readonly current: { readonly state: State }
  readonly record: Pick<OperatorStore, "flush">
}

export interface Options extends Parts, Pick<RebuildOptions, "applier" | "check" | "clock" | "members"> {
  /** See `RequiredSnapshot`. */
  readonly requireSnapshot: (index: Index) => void
  readonly servesReads: () => boolean
  /** Whether only a whole snapshot can get the applier any further, or is about to. */
  readonly awaitsSnapshot: () => boolean
  /** Called when no member supplies a readable state that covers the entry at `index`. */
  readonly onBlocked: (index: Index, detail: string) => void
}

/** The entries that the typed services must skip. */
interface Gap {
  /** The first entry, and why this version cannot apply it. */
  readonly index: Index
  readonly detail: string
  /** The commit index at that time. One fetch should cover all committed entries. */
  readonly atLeast: Index
  readonly since: number
  /** Whether a fetched state is replacing the typed state, or has replaced it. */
  isReplaced: boolean
  /** The position of the state that has replaced it. */
  end?: LogPosition
  /** The failure that was last logged. */
  failure?: "Unavailable" | "Unreadable"
}

/** The delay between attempts, in milliseconds. It also applies between fetches if unsupported commands keep coming. */
const backoffLimits = { first: 50, longest: 5000 }

/** For how many milliseconds attempts may fail before the node is blocked. A source may be a heartbeat behind. */
const gracePeriod = 500

/**
 * A member whose state was unreadable is skipped for this many milliseconds, because each attempt encodes its state.
 */
const unreadableDelay = 300_000

export class StateFetch {
  private readonly options: Options
  private readonly isWanted = Latch.makeUnsafe()
  private readonly backoff = new Backoff(backoffLimits)
  private readonly unreadableUntil = new Map<NodeId, number>()
  private gap: Gap | undefined

  constructor(options: Options) {
    this.options = options
    const { applier, awaitsSnapshot, current, exporter: { chunkLimit }, members, peers, servesReads, typed } = options
    const canOffer = (atLeast: Index) =>
      !this.isActive && servesReads() && !awaitsSnapshot() && applier.lastApplied() >= atLeast &&
      members().includes(current.state.id)
    const capture = applier.exclusively(Effect.gen(function*() {
      const { index, term } = yield* Effect.fromNullishOr(Log.boundaryAt(current.state.log, applier.lastApplied()))
      return { position: { index, term }, bytes: yield* typed.snapshot }
    }))
    peers.typedSource = StateSource.make({ canOffer, capture, chunkLimit })
    typed.onRolledOut(options.requireSnapshot)
  }

  /** Starts a fetch, because this version cannot apply the entry at `index`. */
  start(index: Index, detail: string): void {
    const { clock, current } = this.options
    this.gap = { index, detail, atLeast: current.state.commit, since: clock.now(), isReplaced: false }
    this.isWanted.openUnsafe()
  }

  /** Must be called when the applier has reached `end`, or has restored a snapshot. */
  finish(): void {
    if (this.end !== undefined) this.options.requireSnapshot(this.end.index)
    this.gap = undefined
  }

  get isActive(): boolean {
    return this.gap !== undefined
  }

  /** The position that the applier must reach before it serves again. Undefined until a state is fetched. */
  get end(): LogPosition | undefined {
    return this.gap?.end
  }

  /** Whether the typed state may be ahead of the applied index. */
  get isAhead(): boolean {
    return this.gap?.isReplaced === true
  }

  get isBlocked(): boolean {
    return this.gap?.failure !== undefined
  }

  get warning(): string | undefined {
    const { gap } = this
    return gap === undefined || this.isBlocked
      ? undefined
      : `this node is fetching the typed state of another member, because it cannot apply entry ${gap.index}`
  }

  /** The leader comes first, because it is reachable and up to date. A new member's log may not list it yet. */
  private get sources(): ReadonlyArray<NodeId> {
    const { clock, current: { state: { id, leader = id } }, members } = this.options
    for (const [each, until] of this.unreadableUntil) if (until <= clock.now()) this.unreadableUntil.delete(each)
    return [...new Set([leader, ...members()])].filter((each) => each !== id && !this.unreadableUntil.has(each))
  }

  private needsState(gap: Gap): boolean {
    return this.gap === gap && gap.end === undefined && !this.options.awaitsSnapshot()
  }

  readonly run: Effect.Effect<never> = Effect.gen({ self: this }, function*() {
    yield* this.isWanted.await
    const { gap } = this
    if (gap === undefined || !this.needsState(gap)) return void this.isWanted.closeUnsafe()
    yield* this.attempt(gap)
    yield* Effect.sleep(this.backoff.failed(this.options.clock.now()))
  }).pipe(Effect.forever)

  /** Tries each source until the state is replaced. */
  private readonly attempt = Effect.fnUntraced({ self: this }, function*(gap: Gap) {
    const { clock } = this.options
    const failures: Array<string> = []
    let unreadable: string | undefined
    for (const source of this.sources) {
      const error = yield* Effect.catch(Effect.as(this.loadFrom(source, gap), undefined), Effect.succeed)
      if (error === undefined || !this.needsState(gap)) return
      if (error instanceof SnapshotUnsupported) {
        this.unreadableUntil.set(source, clock.now() + unreadableDelay)
        unreadable ??= `This version cannot read the state of ${source} either: ${error.detail}`
      } else failures.push(error.message)
      // This source may only be a heartbeat behind, whereas the next may be down and cost a request's whole timeout.
      if (unreadable === undefined && clock.now() - gap.since < gracePeriod) return
    }
    if (unreadable !== undefined && gap.failure !== "Unreadable") this.block(gap, "Unreadable", unreadable)
    if (gap.failure !== undefined || clock.now() - gap.since < gracePeriod) return
    const why = failures.join("; ") || "there is none"
    this.block(gap, "Unavailable", `The node also resumes once a member can supply the state after that entry (${why})`)
  })

  private block(gap: Gap, failure: NonNullable<Gap["failure"]>, message: string): void {
    gap.failure = failure
    this.options.onBlocked(gap.index, `${gap.detail}. ${message}`)
  }

  private readonly loadFrom = Effect.fnUntraced({ self: this }, function*(source: NodeId, gap: Gap) {
    const { applier, check, peers, record, typed } = this.options
    const { bytes, position } = yield* peers.fetch(source, { atLeast: gap.atLeast, skipsVerify: true, isTyped: true })
    yield* applier.exclusively(Effect.gen({ self: this }, function*() {
      if (!this.needsState(gap)) return
      gap.isReplaced = true
      yield* typed.load(bytes).pipe(
        Effect.catchDefect((defect) =>
          defect instanceof SnapshotUnsupported ? Effect.fail(defect) : Effect.die(defect)
        ),
        Effect.tapError(() => Effect.sync(() => gap.isReplaced = false))
      )
      check.markAsCopy(position.index)
      yield* record.flush
      gap.end = position
      yield* Effect.logInfo(
        `this version cannot apply entry ${gap.index}, so this node has fetched the typed state of ${source} at ` +
          `entry ${position.index}`
      )
    }))
  })
}
