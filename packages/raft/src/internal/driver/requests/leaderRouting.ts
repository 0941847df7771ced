/** Routing of requests that need the leader. */
import type { NodeId } from "../../../engine/data/LogPosition.ts"
import type { State } from "../../../engine/data/State.ts"
import * as Engine from "../../../engine/Engine.ts"

export interface LeaderRouting {
  /** The known leader. Rejections include it as a hint. */
  readonly leader: NodeId | undefined
  /** Whether no leader is known but one may be elected soon. Requests then wait for it. */
  readonly isAwaited: boolean
}

/** Whether no leader is known but one may be elected soon. */
const isAwaited = (state: State): boolean =>
  state.leader === undefined
  && !Engine.waitsToBeAdded(state)
  && !Engine.disputesFounders(state)
  && !Engine.isRemoved(state)

export const routingOf = (state: State): LeaderRouting => ({ leader: state.leader, isAwaited: isAwaited(state) })

/**
 * Where commands go. `engine`: the local engine appends or rejects them. `leader`: the node forwards them. `wait`: they
 * stay queued.
 */
export type Route = "engine" | "leader" | "wait"

export interface CommandRouting extends LeaderRouting {
  readonly route: Route
}
