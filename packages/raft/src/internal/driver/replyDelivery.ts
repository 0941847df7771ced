/**
 * Delivers the replies of applied commands. They are held while the state is unverified, and dropped if it is wrong.
 */
import * as Effect from "effect/Effect"
import type { Index } from "../../engine/data/LogPosition.ts"
import type { DivergenceCheck } from "../checks/divergence/divergenceCheck.ts"
import type { Facts, ServingStatus } from "../checks/servingStatus.ts"
import type { ApplyTarget } from "../machine/applyTarget.ts"

export interface Options {
  readonly machine: Pick<ApplyTarget, "discardReplies" | "holdReplies" | "notify">
  readonly check: Pick<DivergenceCheck, "compareSoon"> & Pick<Facts, "quarantine">
  readonly lastAtStart: Index
  readonly lastApplied: () => Index
  readonly status: () => Pick<ServingStatus, "replies">
  /** Wakes the loop. */
  readonly wake: () => void
}

/** Replies are held for at most this many entries. The callers of earlier ones get `Unknown`. */
const maxHeldEntries = 100_000

export class ReplyDelivery {
  private readonly options: Options
  /** Whether the last report was about the start of a quarantine. */
  private wasQuarantined = false
  private isHolding = false
  /** The applied index when the oldest held reply was held. */
  private heldFrom: Index = 0

  constructor(options: Options) {
    this.options = options
  }

  /** Must be called after each batch. */
  deliver(): void {
    const { lastApplied, machine, status } = this.options
    if (!this.isHolding) this.heldFrom = lastApplied()
    this.isHolding = this.mustHold
    if (this.isHolding && lastApplied() - this.heldFrom <= maxHeldEntries) return machine.holdReplies()
    this.heldFrom = lastApplied()
    if (this.isHolding || status().replies === "Discard") machine.discardReplies()
    else machine.notify()
  }

  /** Returns a task for the applier if a quarantine has started or ended, or if the held replies are decided. */
  next(): Effect.Effect<void> | undefined {
    if (this.wasQuarantined !== (this.options.check.quarantine.phase === "Quarantined")) return this.reportQuarantine()
    return this.isHolding && !this.mustHold ? Effect.sync(() => this.deliver()) : undefined
  }

  /** No caller waits for the replies of a replay, so they are not held. */
  private get mustHold(): boolean {
    const { lastApplied, lastAtStart, status } = this.options
    return status().replies === "Hold" && lastApplied() > lastAtStart
  }

  private reportQuarantine(): Effect.Effect<void> {
    const { check, machine, wake } = this.options
    const { reason } = check.quarantine
    this.wasQuarantined = reason !== undefined
    wake()
    check.compareSoon()
    if (reason !== undefined) {
      machine.discardReplies()
      return Effect.logWarning(reason)
    }
    machine.notify()
    return Effect.logInfo("the quarantine of this node has ended")
  }
}
