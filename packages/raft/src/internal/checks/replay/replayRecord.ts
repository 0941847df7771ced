/** What the replay check stores between restarts, and when that record is stale. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Log from "../../../engine/data/Log.ts"
import type { LogPosition, Term } from "../../../engine/data/LogPosition.ts"
import { reachable } from "../../../engine/data/membership/Membership.ts"
import type { State } from "../../../engine/data/State.ts"
import type { OperatorStore } from "../../alarms/operatorStore.ts"
import { Checkpoint } from "./checkpoint.ts"

/** The services' hashes at one log position, which a replay must reproduce. */
const Baseline = Schema.Struct({
  index: Schema.Natural,
  term: Schema.Natural,
  hashes: Schema.Record(Schema.String, Schema.String),
  /** A checksum of the handlers that computed the state. */
  code: Schema.Int,
  /** Whether another member had the same state, which shows that the handlers are deterministic. */
  isConfirmed: Schema.Boolean,
  checkpoint: Schema.optionalKey(Checkpoint)
})
export type Baseline = typeof Baseline.Type

/** The checkpoint of a member that is not alone. It stands in for the baselines if a state schema has changed. */
const Reference = Schema.Struct({ index: Schema.Natural, term: Schema.Natural, checkpoint: Checkpoint })

const Stored = Schema.Struct({
  /** In log order: at most one that is confirmed or has a checkpoint, then at most one other. */
  baselines: Schema.Array(Baseline),
  reference: Schema.optional(Reference),
  /** The checksum of each handler when it last matched a hash. */
  handlers: Schema.Record(Schema.String, Schema.Int),
  /** On a cluster's only node: the term of the run that wrote this record. Each start takes one new term. */
  term: Schema.optionalKey(Schema.Natural)
})
type Stored = typeof Stored.Type

export interface Options {
  readonly record: Pick<OperatorStore, "flush" | "read" | "write">
  readonly current: { readonly state: State }
  /** The term that the storage held at startup. */
  readonly termAtStart: Term
  /** Whether the previous run may have used a library version without the replay check. */
  readonly followsOlderVersion: boolean
}

export class ReplayRecord {
  private readonly options: Options
  value: Stored = { baselines: [], handlers: {} }
  /** Whether the storage held a readable record, even a stale one. */
  readonly wasStored: boolean = false

  constructor(options: Options) {
    const { current, followsOlderVersion, record, termAtStart } = this.options = options
    const stored = record.read("replay")
    if (!Schema.is(Stored)(stored)) return
    this.wasStored = true
    // An older version keeps the record, but may have replayed the log with other handlers and served the result.
    if (followsOlderVersion || (this.isOnlyNode && termAtStart > (stored.term ?? termAtStart))) return
    const isReplayed = (position: LogPosition) =>
      position.index > current.state.snapshot.index && !this.isDropped(position)
    const { baselines, handlers, reference } = stored
    this.value = {
      baselines: baselines.filter(isReplayed),
      handlers,
      ...(reference && isReplayed(reference) && { reference })
    }
  }

  /** Whether a disaster recovery has dropped this entry. The new leader may replace it long after the node's start. */
  isDropped({ index, term }: LogPosition): boolean {
    const actual = Log.termAt(this.options.current.state.log, index)
    return actual !== term && actual !== "compacted"
  }

  private get isOnlyNode(): boolean {
    return reachable(Log.membership(this.options.current.state.log)).length === 1
  }

  /**
   * Adds a baseline, and drops the reference. A member keeps its latest confirmed baseline. A sole member keeps its
   * latest checkpoint, and its latest hashes if they are newer.
   */
  add(baseline: Baseline, isAlone: boolean): void {
    const [{ baselines }, { checkpoint, index, isConfirmed }] = [this.value, baseline]
    const isAnchor = (each: Baseline) => isAlone ? each.checkpoint !== undefined : each.isConfirmed
    const earlier = isConfirmed || checkpoint !== undefined ? [] : baselines.filter(isAnchor)
    // A divergence check can finish after a later checkpoint, and before an earlier one.
    if (earlier.some((each) => each.index >= index)) return
    const later = checkpoint === undefined ? [] : baselines.filter((each) => each.index > index)
    this.update({ baselines: [...earlier, baseline, ...later], reference: undefined })
  }

  /** Keeps the record valid through a run without handlers, whose new term would otherwise make it look stale. */
  readonly carryOver = Effect.gen({ self: this }, function*() {
    if (!this.wasStored) return
    this.update({})
    yield* this.options.record.flush
  })

  /** Starts an asynchronous write. */
  update(change: Partial<Stored>): void {
    const { current, record, termAtStart } = this.options
    this.value = { ...this.value, ...change }
    const term = Math.max(termAtStart + 1, current.state.term)
    record.write({ replay: { ...this.value, ...(this.isOnlyNode && { term }) } })
  }
}
