/** Counts failed requests by error, for metrics. */
import * as Exit from "effect/Exit"
import * as Result from "effect/Result"
import { Busy, Fatal, NotLeader, Unknown } from "../../../RaftError.ts"
import { mustWait } from "./overtaking.ts"

/** The errors of a command or query. The type of error indicates whether the command may have happened. */
export type RequestError = NotLeader | Busy | Unknown | Fatal

export const isRequestError = (error: unknown): error is RequestError =>
  error instanceof NotLeader || error instanceof Busy || error instanceof Unknown || error instanceof Fatal

export class RequestErrors {
  /** The number of failures per error tag. */
  readonly counts: Record<RequestError["_tag"], number> = { Busy: 0, NotLeader: 0, Unknown: 0, Fatal: 0 }

  /** Counts a request that failed with a `RequestError`. Exceptions from command handlers are not counted. */
  record(exit: Exit.Exit<unknown, unknown>): void {
    if (Exit.isSuccess(exit)) return
    const error = Result.getOrUndefined(Exit.findError(exit))
    // A query that must wait has not failed.
    if (isRequestError(error) && error !== mustWait) this.counts[error._tag]++
  }
}
