/** The oldest state from which a node's retained log can be replayed, for point-in-time recovery. */
import type { State } from "../../../engine/data/State.ts"
import type { RetainedSnapshot, Storage } from "../../../Storage.ts"

/**
 * Finds that state. Index 0 is the empty state before the first entry. Returns `{}` if the storage does not list its
 * snapshots.
 */
export const of = (
  storage: Pick<Storage["Service"], "archive" | "snapshots">,
  { log: { boundary }, snapshot }: State
): { readonly recoverableFrom?: RetainedSnapshot } => {
  if (storage.snapshots === undefined) return {}
  if (boundary.index === 0) return { recoverableFrom: { index: 0 } }
  // The storage does not list a new snapshot until it is durable, so fall back to the engine's snapshot index.
  const live = storage.snapshots().find(({ index }) => index >= boundary.index) ?? { index: snapshot.index }
  const archived = storage.archive?.startFor(boundary.index)
  return { recoverableFrom: archived !== undefined && archived.index < live.index ? archived : live }
}
