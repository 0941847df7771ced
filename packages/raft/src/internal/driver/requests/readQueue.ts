/** Holds reads until their read index is applied, and runs their queries between batches of commands. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type { Index } from "../../../engine/data/LogPosition.ts"
import type { Busy } from "../../../RaftError.ts"
import * as Eager from "../../primitives/eager.ts"
import { maxWorkMillis } from "../applyBatches.ts"
import type { ApplyTarget } from "../applyTarget.ts"
import type { EngineClock } from "../engineClock.ts"
import type { StateMachineLog } from "../health/stateMachineLog.ts"
import * as Readiness from "./readiness.ts"
import type { Ready } from "./reads.ts"

export interface Options {
  readonly machine: Pick<ApplyTarget, "read">
  readonly clock: EngineClock
  readonly log: Pick<StateMachineLog, "measure">
  readonly applied: () => Index
  /** Whether the state may be served. If not, reads wait. */
  readonly isReleased: () => boolean
  /** Whether the node has stopped applying entries. Queries may still succeed, but the readiness probe must not. */
  readonly isBlocked: () => boolean
  /** The error that all reads currently fail with, if any. */
  readonly rejection: () => Busy | undefined
}

export class ReadQueue {
  private readonly options: Options
  private pendingReads: Array<Ready> = []

  constructor(options: Options) {
    this.options = options
  }

  push(ready: Ready): void {
    this.pendingReads.push(ready)
  }

  get hasReady(): boolean {
    return this.pendingReads.some(this.isReady)
  }

  /** Whether reads can be served or rejected. Reads that have timed out count too, so that they do not accumulate. */
  private readonly isReady = ({ index, requests }: Ready): boolean =>
    (index <= this.options.applied() && this.options.isReleased()) || this.options.rejection() !== undefined ||
    requests.every(({ answer }) => answer === undefined)

  /** Serves the reads whose index is applied. Queries change nothing, so one that throws fails only its caller. */
  readonly serve = Effect.fnUntraced({ self: this }, function*() {
    const { applied, clock, isBlocked, log, machine, rejection } = this.options
    const ready = this.pendingReads.filter(this.isReady)
    this.pendingReads = this.pendingReads.filter((each) => !this.isReady(each))
    let yieldedAt = clock.now()
    let startedAt = yieldedAt
    for (const { requests, reads, validUntil } of ready) {
      const error = rejection()
      if (error !== undefined) {
        for (const request of requests) reads.complete(request, Exit.fail(error))
        continue
      }
      for (const request of requests) {
        if (request.answer === undefined) continue
        if (Readiness.isProbe(request.query) && isBlocked()) {
          reads.complete(request, Exit.fail(Readiness.blocked))
          continue
        }
        const result = Readiness.execute(machine, request.query, applied())
        const exit = Eager.hasSucceeded(result) ? result : yield* Effect.exit(result)
        const now = startedAt + log.measure(startedAt, () => [request.query])
        // Check the lease after the read, not before: the process may have been suspended in between.
        if (now >= validUntil) reads.retry(request)
        else reads.complete(request, Exit.isFailure(exit) ? Exit.die(Cause.squash(exit.cause)) : exit)
        startedAt = now
        if (now - yieldedAt <= maxWorkMillis) continue
        yield* Effect.yieldNow
        yieldedAt = clock.now()
        startedAt = yieldedAt
      }
    }
  })
}
