/** The warnings about a node's state machine that `status` and `explain` show to operators. */
import type { Index } from "../../../engine/data/LogPosition.ts"
import { disputedWarning, uncheckedWarning } from "./divergenceAdvice.ts"
import type { Quarantine } from "./quarantine.ts"

export interface Condition {
  /** The last applied entry, while the node is still replaying its log after a start. */
  readonly replayed: Index | undefined
  readonly fetching: ReadonlyArray<string>
  readonly laggingParts: ReadonlyArray<string>
  readonly isDisputed: boolean
  readonly isDiverged: boolean
  readonly quarantine: Pick<Quarantine, "phase" | "reason">
  /** The warnings of `StateMachineLog`. */
  readonly logged: ReadonlyArray<string>
  readonly snapshotFailure: string | undefined
}

export const warningsOf = (condition: Condition): ReadonlyArray<string> => {
  const { fetching, isDisputed, isDiverged, laggingParts, logged, quarantine, replayed, snapshotFailure } = condition
  return [
    ...replayed === undefined ? [] : [`this node is still replaying its log, and has reached entry ${replayed}`],
    ...fetching,
    ...laggingParts.map((id) => `${id} has a backlog of commands to apply on this node`),
    ...isDisputed ? [quarantine.phase === "Replaying" ? uncheckedWarning : disputedWarning] : [],
    ...logged,
    ...isDiverged || quarantine.reason === undefined ? [] : [quarantine.reason],
    ...snapshotFailure === undefined ? [] : [`snapshots are failing, so the log is growing: ${snapshotFailure}`]
  ]
}
