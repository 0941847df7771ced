/** What the replay check stores between restarts, and when that record is stale. */
import * as Schema from "effect/Schema"
import * as Log from "../../../engine/data/Log.ts"
import type { Index, LogPosition, Term } from "../../../engine/data/LogPosition.ts"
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
  /** The entry at which a peer had the same state after the migrations and the build that `key` identifies. */
  confirmedMigration: Schema.optional(Schema.Struct({ index: Schema.Natural, key: Schema.String })),
  /** On a cluster's only node: the term of the run that wrote this record. Each start takes one new term. */
  term: Schema.optionalKey(Schema.Natural)
})
export type Stored = typeof Stored.Type

export interface Options {
  readonly record: Pick<OperatorStore, "flush" | "read" | "write">
  readonly current: { readonly state: State }
  /** The term that the storage held at startup. */
  readonly termAtStart: Term
}

export type TermAt = (index: Index) => ReturnType<typeof Log.termAt>

export const empty: Stored = { baselines: [], handlers: {} }

const isOnlyNode = ({ log }: State): boolean => reachable(Log.membership(log)).length === 1

/** Whether a disaster recovery has dropped this entry. The new leader may replace it long after the node's start. */
export const isDropped = ({ index, term }: LogPosition, termAt: TermAt): boolean => {
  const actual = termAt(index)
  return actual !== term && actual !== "compacted"
}

/**
 * Returns what is still valid of the stored record; undefined if the storage holds no readable one.
 * `followsOlderVersion` says that the previous run may have used a library version without the replay check.
 */
export const read = (options: Options, followsOlderVersion: boolean): Stored | undefined => {
  const { current: { state }, record, termAtStart } = options
  const stored = record.read("replay")
  if (!Schema.is(Stored)(stored)) return undefined
  // An older version keeps the record, but may have replayed the log with other handlers and served the result.
  if (followsOlderVersion || (isOnlyNode(state) && termAtStart > (stored.term ?? termAtStart))) return empty
  const isReplayed = (position: LogPosition) =>
    position.index > state.snapshot.index && !isDropped(position, (index) => Log.termAt(state.log, index))
  const { baselines, confirmedMigration, handlers, reference } = stored
  return {
    baselines: baselines.filter(isReplayed),
    handlers,
    ...(confirmedMigration && { confirmedMigration }),
    ...(reference && isReplayed(reference) && { reference })
  }
}

/** Starts an asynchronous write. */
export const write = ({ current: { state }, record, termAtStart }: Options, value: Stored): void => {
  const term = Math.max(termAtStart + 1, state.term)
  record.write({ replay: { ...value, ...(isOnlyNode(state) && { term }) } })
}

/**
 * Adds a baseline, and drops the reference. A member keeps its latest confirmed baseline. A sole member keeps its
 * latest checkpoint, and its latest hashes if they are newer.
 */
export const withBaseline = (stored: Stored, baseline: Baseline, isAlone: boolean): Stored => {
  const { baselines } = stored
  const { checkpoint, index, isConfirmed } = baseline
  const isAnchor = (each: Baseline) => isAlone ? each.checkpoint !== undefined : each.isConfirmed
  const earlier = isConfirmed || checkpoint !== undefined ? [] : baselines.filter(isAnchor)
  // A divergence check can finish after a later checkpoint, and before an earlier one.
  if (earlier.some((each) => each.index >= index)) return stored
  const later = checkpoint === undefined ? [] : baselines.filter((each) => each.index > index)
  return { ...stored, baselines: [...earlier, baseline, ...later], reference: undefined }
}
