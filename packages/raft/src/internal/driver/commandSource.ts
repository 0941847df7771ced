/** The interface through which the loop gets commands. The loop has no other access to commands. */
import type { Input } from "../../engine/data/Input.ts"
import type { Index, Term } from "../../engine/data/LogPosition.ts"
import type { Accepted, Refused } from "../../engine/data/Output.ts"
import type { Handle, State } from "../../engine/data/State.ts"
import type { Entries } from "../../Entries.ts"
import type { PendingRequests } from "./requests/pendingRequests.ts"

/** Whether the engine accepted or rejected a proposed batch. */
export type Decision = Accepted | Refused

export interface CommandSource {
  /** Returns the proposals for this iteration. */
  readonly collect: (now: number, state: State) => ReadonlyArray<Input>
  /** Returns the entries of a batch that the engine has accepted. */
  readonly entries: (batch: Handle, first: Index, term: Term) => Entries
  readonly decided: (decision: Decision, now: number, state: State) => void
  /** Called after each loop iteration. Forwards commands to other nodes, and fails those that have timed out. */
  readonly endIteration: (now: number, state: State) => void
  readonly callers: Pick<PendingRequests<never>, "close" | "count" | "failures" | "isIdle" | "postpone" | "stop">
  /** The next time at which the source needs a timer wakeup. */
  readonly deadline: (now: number, state: State) => number
}
