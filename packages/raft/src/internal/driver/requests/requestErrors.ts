/** Counts the requests that got an error instead of an answer. */
import * as Exit from "effect/Exit"
import * as Result from "effect/Result"
import { Busy, Fatal, NotLeader, Unknown } from "../../../RaftError.ts"

/** The errors of a command or query. Each one says whether the command may have happened. */
export type RequestError = NotLeader | Busy | Unknown | Fatal

export class RequestErrors {
  /** How many there were with each error. */
  readonly counts: Record<RequestError["_tag"], number> = { Busy: 0, NotLeader: 0, Unknown: 0, Fatal: 0 }

  /** Counts a request if it has such an error. A command that throws is not counted: its defect is its answer. */
  note(exit: Exit.Exit<unknown, unknown>): void {
    if (Exit.isSuccess(exit)) return
    const error = Result.getOrUndefined(Exit.findError(exit))
    if (error instanceof NotLeader || error instanceof Busy || error instanceof Unknown || error instanceof Fatal) {
      this.counts[error._tag]++
    }
  }
}
