/**
 * Callers of this node that wait for answers to requests of one kind.
 *
 * Their time begins in the next turn of the loop: to read the clock for each caller would take longer than the rest.
 */
import * as Exit from "effect/Exit"
import type { Index } from "../../../engine/data/LogPosition.ts"
import type { Fatal } from "../../../RaftError.ts"
import { type Waiting, WaitQueue } from "../../primitives/waitQueue.ts"
import { type RequestError, RequestErrors } from "./requestErrors.ts"

/** Lets a caller go on, once. It does nothing if the caller was interrupted. `index` is the place of a command. */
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
  /** Why no more callers are accepted; undefined while the node runs. */
  stopped: Fatal | undefined

  /** Begins the time of callers that have just come. They are the last ones of the list. */
  begin(callers: ReadonlyArray<C>, expiresAt: number): void {
    for (let place = callers.length - 1; place >= 0; place--) {
      const caller = callers[place]
      if (caller === undefined || caller.expiresAt !== undefined) return
      caller.expiresAt = expiresAt
    }
  }

  /** Gives a caller its answer, once. */
  settle(caller: C, exit: Exit.Exit<unknown, E | Fatal>, index?: Index, isForwarded?: boolean): void {
    const { answer } = caller
    if (answer === undefined) return
    this.giveUp(caller)
    this.failures.note(exit)
    answer(exit, index, isForwarded)
  }

  /** Fails every later caller. Those who wait go on waiting. */
  close(reason: Fatal): void {
    this.stopped = reason
  }

  /** Fails every caller, now and later. */
  stop(fatal: Fatal): void {
    this.stopped = fatal
    for (const caller of this.all) this.settle(caller, Exit.fail(fatal))
  }
}
