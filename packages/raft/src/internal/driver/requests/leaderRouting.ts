/** Where requests go that only a leader can answer. */
import type { NodeId } from "../../../engine/data/LogPosition.ts"
import type { State } from "../../../engine/data/State.ts"
import * as Engine from "../../../engine/Engine.ts"

export interface LeaderRouting {
  /** The leader, as far as this node knows. Refused callers are referred to it. */
  readonly leader: NodeId | undefined
  /** No leader is known, and one may be elected soon. Requests wait for it. */
  readonly isAwaited: boolean
}

/** Whether no leader is known, and one may be elected soon. */
const isAwaited = (state: State): boolean =>
  state.leader === undefined
  && !Engine.waitsToBeAdded(state)
  && !Engine.disputesFounders(state)
  && !Engine.isRemoved(state)

export const referralOf = (state: State): LeaderRouting => ({ leader: state.leader, isAwaited: isAwaited(state) })

/**
 * Where commands go: to the engine of this node, which adds or refuses them, or to the leader. Or they wait until one
 * of the two is possible.
 */
export type Route = "engine" | "leader" | "wait"

export interface Destination extends LeaderRouting {
  readonly route: Route
}
