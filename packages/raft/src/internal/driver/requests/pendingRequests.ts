/**
 * The local callers that are waiting for responses to one kind of request.
 *
 * Timeouts start in the next loop iteration, so that all new callers share one clock reading. Reading the clock is the
 * most expensive step of queuing a caller.
 */
import * as Exit from "effect/Exit"
import type { Index } from "../../../engine/data/LogPosition.ts"
import type { Fatal } from "../../../RaftError.ts"
import { type Waiting, WaitQueue } from "../../primitives/waitQueue.ts"
import { type RequestError, RequestErrors } from "./requestErrors.ts"

/** Resumes a caller once; does nothing if the caller was interrupted. `index` is a command's log index. */
export type Resume<E = RequestError> = (
  exit: Exit.Exit<unknown, E | Fatal>,
  index?: Index,
  isForwarded?: boolean
) => void

export interface Caller<E = RequestError> extends Waiting {
  answer: Resume<E> | undefined
}

export class PendingRequests<C extends Caller<E>, E = RequestError> extends WaitQueue<C> {
  readonly failures = new RequestErrors()
  /** Why new requests are rejected; undefined while the node runs. */
  stopped: Fatal | undefined

  /** Starts the timeouts of newly arrived callers, which are at the end of the list. */
  startTimeouts(callers: ReadonlyArray<C>, expiresAt: number): void {
    for (let i = callers.length - 1; i >= 0; i--) {
      const caller = callers[i]
      if (caller === undefined || caller.expiresAt !== undefined) return
      caller.expiresAt = expiresAt
    }
  }

  /** Delivers a caller's result, at most once. */
  settle(caller: C, exit: Exit.Exit<unknown, E | Fatal>, index?: Index, isForwarded?: boolean): void {
    const { answer } = caller
    if (answer === undefined) return
    this.giveUp(caller)
    this.failures.record(exit)
    answer(exit, index, isForwarded)
  }

  /** Rejects all future requests. Pending requests are unaffected. */
  close(reason: Fatal): void {
    this.stopped = reason
  }

  /** Fails all pending and future requests. */
  stop(fatal: Fatal): void {
    this.stopped = fatal
    for (const caller of this.all) this.settle(caller, Exit.fail(fatal))
  }
}
