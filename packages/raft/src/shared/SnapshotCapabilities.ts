/**
 * The capabilities that were enabled in the snapshot that a state machine is restoring.
 *
 * @since 0.1.0
 */
import * as Context from "effect/Context"

/**
 * Call the function after reading the snapshot's stream. Before that, it may return an empty list.
 *
 * @category references
 * @since 0.1.0
 */
export const SnapshotCapabilities = Context.Reference<() => ReadonlyArray<string>>("effect-raft/SnapshotCapabilities", {
  defaultValue: () => () => []
})
