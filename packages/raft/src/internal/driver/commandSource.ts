/** Where the loop gets commands from. The loop and its outputs know nothing else of commands. */
import type { Input } from "../../engine/data/Input.ts"
import type { Index, Term } from "../../engine/data/LogPosition.ts"
import type { Accepted, Refused } from "../../engine/data/Output.ts"
import type { Handle, State } from "../../engine/data/State.ts"
import type { Entries } from "../../Entries.ts"
import type { PendingRequests } from "./requests/pendingRequests.ts"

/** What the engine does with commands that it was given. */
export type Decision = Accepted | Refused

export interface CommandSource {
  /** Returns what the engine is to add to the log in this turn. */
  readonly collect: (now: number, state: State) => ReadonlyArray<Input>
  /** Returns the entries of a batch that the engine has accepted. */
  readonly entries: (batch: Handle, first: Index, term: Term) => Entries
  readonly decided: (decision: Decision, now: number, state: State) => void
  /** Called after each turn of the loop. Sends commands to other nodes, and fails those that have waited too long. */
  readonly endTurn: (now: number, state: State) => void
  readonly callers: Pick<PendingRequests<never>, "close" | "count" | "failures" | "isIdle" | "postpone" | "stop">
  /** When the source next has something to do without any other event. */
  readonly deadline: (now: number, state: State) => number
}
