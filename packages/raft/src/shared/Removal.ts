/** Lets a part end its streams when its node is removed from the cluster. */
import type * as Effect from "effect/Effect"
import * as Attachment from "../internal/primitives/attachment.ts"

/**
 * The removal of a node from its cluster. It begins when the node has also lost its leader, so that linearizable reads
 * fail. The node may be added again.
 *
 * @category models
 */
export interface Removal {
  readonly isRemoved: boolean
  /** Waits for the next removal. */
  readonly next: Effect.Effect<void>
}

/**
 * Finds the `Removal` of a `Raft` service.
 *
 * @category accessors
 */
export const ofNode = Attachment.shared<Removal>("Removal")
