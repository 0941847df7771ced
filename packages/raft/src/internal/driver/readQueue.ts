/** Holds reads until their read index is applied, and runs their queries between batches of commands. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type { Index } from "../../engine/data/LogPosition.ts"
import type { StateMachineLog } from "../alarms/stateMachineLog.ts"
import type { ServingStatus } from "../checks/servingStatus.ts"
import type { ApplyTarget } from "../machine/applyTarget.ts"
import * as Eager from "../primitives/eager.ts"
import type { EngineClock } from "../primitives/engineClock.ts"
import { maxWorkMillis } from "./applyBatches.ts"
import * as Readiness from "./requests/readiness.ts"
import type { Ready } from "./requests/reads.ts"

export interface Options {
  readonly machine: Pick<ApplyTarget, "read">
  readonly clock: EngineClock
  readonly log: Pick<StateMachineLog, "measure">
  readonly applied: () => Index
  readonly status: () => ServingStatus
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
  private readonly isReady = ({ index, requests }: Ready): boolean => {
    const { reads } = this.options.status()
    const isDecided = reads === "Serve" ? index <= this.options.applied() : reads !== "Hold"
    return isDecided || requests.every(({ answer }) => answer === undefined)
  }

  /** Serves the reads whose index is applied. Queries change nothing, so one that throws fails only its caller. */
  readonly serve = Effect.fnUntraced({ self: this }, function*() {
    const { applied, clock, log, machine, status } = this.options
    const ready = this.pendingReads.filter(this.isReady)
    this.pendingReads = this.pendingReads.filter((each) => !this.isReady(each))
    let yieldedAt = clock.now()
    let startedAt = yieldedAt
    for (const { requests, reads, validUntil } of ready) {
      const rule = status().reads
      if (rule !== "Serve" && rule !== "Hold") {
        for (const request of requests) reads.complete(request, Exit.fail(rule))
        continue
      }
      for (const request of requests) {
        if (request.answer === undefined) continue
        const isProbe = Readiness.isProbe(request.query)
        if (isProbe && status().isBlocked) {
          reads.complete(request, Exit.fail(Readiness.blocked))
          continue
        }
        const result = isProbe ? Effect.void : machine.read(request.query, applied())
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
