/** Detects a cursor whose entry the cluster has lost, as when its volumes were put back to older copies. */
import * as Log from "../../../engine/data/Log.ts"
import type { LogPosition } from "../../../engine/data/LogPosition.ts"
import { isSoleVoter } from "../../../engine/data/membership/Membership.ts"
import { isLeader, type State } from "../../../engine/data/State.ts"

/**
 * Whether a position is beyond the log of a leader that would have its entry. A leader has every entry of its own term.
 * An entry of a later term may come from its successor, unless it is the sole voter. The change buffer itself detects a
 * position of an earlier term.
 */
export const isLost = (state: State, { index, term }: LogPosition): boolean =>
  isLeader(state) && index > state.log.last &&
  (term === state.term || isSoleVoter(Log.membership(state.log), state.id))
