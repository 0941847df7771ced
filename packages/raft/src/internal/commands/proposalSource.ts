/** A source of the entries that a leader appends. The command router asks its sources in turn, in each iteration. */
import type { State } from "../../engine/data/State.ts"
import type { Decision } from "../driver/commandSource.ts"
import type { Rows } from "./entryFormat.ts"

/** Entries that the engine accepts or refuses together, in the iteration in which they are proposed. */
export interface Batch {
  readonly rows: Rows
  /** Whether the later sources must wait for the next iteration. */
  readonly isAlone?: true
  /** Whether another node waits for the entries, so that the leader must announce their commit immediately. */
  readonly isAwaited?: true | undefined
  readonly decided: (decision: Decision, now: number, state: State) => void
}

/** `"Wait"` proposes nothing, and makes the later sources wait too. Undefined leaves the iteration to them. */
export type ProposalSource = (now: number, state: State) => Batch | "Wait" | undefined
