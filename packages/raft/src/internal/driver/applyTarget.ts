/**
 * What the applier runs: a state machine that reads entries of the log. The applier and the snapshots know nothing else
 * of commands.
 */
import type * as Effect from "effect/Effect"
import type * as Stream from "effect/Stream"
import type { Index, LogPosition } from "../../engine/data/LogPosition.ts"
import type { Entries } from "../../Entries.ts"
import type { KeptState } from "../../StateMachine.ts"
import type { PackedCommands } from "./packedCommands.ts"

/** What has become of entries. */
export interface Applied {
  /** The last entry that was applied. */
  readonly last: Index
  /** The commands that have counted, and one reply for each. */
  readonly commands: PackedCommands
  readonly replies: ReadonlyArray<unknown>
  /** When the commands began, on the clock of the node. */
  readonly begin: number
  /** Why this release can apply nothing from the next entry on. */
  readonly obstacle?: string | undefined
}

/** A snapshot of the state machine. */
export interface Taken {
  readonly bytes: Stream.Stream<Uint8Array>
  /** The size of a snapshot without any state. */
  readonly emptySize: number
}

export interface ApplyTarget {
  /** Applies the first of these entries, or all. It may do so before the effect runs. */
  readonly apply: (entries: Entries) => Effect.Effect<Applied>
  /** Answers the callers of the commands that were applied last, and tells watchers of them. */
  readonly announce: () => void
  readonly read: (query: unknown, applied: Index) => Effect.Effect<unknown>
  readonly snapshot: Effect.Effect<Taken>
  readonly restore: <E>(snapshot: Stream.Stream<Uint8Array, E>) => Effect.Effect<void, E>
  /**
   * Tells callers and watchers that a snapshot has replaced the state. Returns why this release can apply nothing
   * behind it; undefined if it can.
   */
  readonly restored: (position: LogPosition) => string | undefined
  /** See `StateMachine`. */
  readonly nameOf: ((work: unknown) => string | undefined) | undefined
  /** See `StateMachine`. */
  readonly timeInFunctions: (() => number | undefined) | undefined
  /** Returns all that later answers depend on, as it is between two batches of commands; see `StateMachine`. */
  readonly keep: (() => KeptState | undefined) | undefined
  /** The state is not that of the cluster: it must come into no snapshot. */
  readonly distrust: () => void
}
