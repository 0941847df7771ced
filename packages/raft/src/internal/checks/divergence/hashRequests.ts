/** Decides when this node requests the members' hashes: as the leader, after a restart, or for a waiting caller. */
import type { Index } from "../../../engine/data/LogPosition.ts"
import { Backoff } from "../../../shared/Backoff.ts"
import { silenceTimeout } from "../../machine/stateHolders.ts"
import type { CheckContext, Options } from "./checkContext.ts"
import { responseTimeout, urgentTimeout } from "./checkSchedule.ts"
import type { HashExchange } from "./hashExchange.ts"
import type { StateCapture } from "./stateCapture.ts"

/** The backoff for checks after startup. Under write load, a new entry arrives before the first delay ends. */
const startupBackoffLimits = { first: 100, longest: responseTimeout }

const never = Number.POSITIVE_INFINITY

export class HashRequests {
  private readonly options: Options
  private readonly context: CheckContext
  private readonly exchange: HashExchange
  private readonly capture: StateCapture
  /** When this node next requests hashes in `requestWhileIdle`; undefined until the first request is due. */
  private nextRequestAt: number | undefined
  private readonly startupBackoff = new Backoff(startupBackoffLimits)
  /** When this node next requests an urgent check for its waiters. */
  private nextUrgentAt = 0

  constructor(context: CheckContext, exchange: HashExchange, capture: StateCapture) {
    this.options = context.options
    this.context = context
    this.exchange = exchange
    this.capture = capture
  }

  /** On the leader, requests all members' hashes if a check is due. Returns the milliseconds until the next check. */
  requestAsLeader(): number {
    const { clock, isIdleSince, leaderLastIndex, membership } = this.options
    const after = this.context.machines === undefined ? undefined : leaderLastIndex()
    if (after === undefined) return never
    const { schedule } = this.context
    const checked = Math.min(after, schedule.lastRequest.after)
    const isUnchanged = after === checked || isIdleSince?.(checked, after) === true
    if (isUnchanged && !schedule.isUrgent && this.isComplete(checked)) return never
    // A slow member would skip a check that starts now, so the members would report at different indexes.
    const isAnswered = schedule.isUrgent && this.context.hashes.hasQuorum(checked, membership())
    if (this.context.progress.members.length > 0 && !isAnswered) return silenceTimeout
    schedule.retain(this.context.members)
    const now = clock.now()
    const at = schedule.dueAt(after, (index) => this.context.hashes.hasQuorum(index, membership()))
    if (now < at) return at - now
    schedule.onRequested(after, now)
    this.capture.handleRequest(after)
    this.exchange.send({ after })
    return schedule.interval
  }

  /**
   * Requests the members' hashes after a restart or a snapshot install, because an idle cluster runs no checks. Retries
   * until all members have responded or a new entry is applied. Returns the milliseconds until the next request.
   */
  requestWhileIdle(): number {
    const { capture: { lastApplied: after }, context: { machines }, options: { clock, id, lastAtStart } } = this
    const isDue = after > 0 && (after === lastAtStart || this.context.marks.hasMarkIn(after - 1, after))
    if (!isDue || machines === undefined || !this.context.members.includes(id) || this.isComplete(after)) return never
    const now = clock.now()
    this.nextRequestAt ??= now + this.startupBackoff.failed(now)
    if (now < this.nextRequestAt) return this.nextRequestAt - now
    this.nextRequestAt = now + this.startupBackoff.failed(now)
    this.capture.handleRequest(after)
    // Send the request only after this node's new hash, so that the peers do not compare its pre-restart hash.
    if (this.context.hashes.get(after, id).length > 0) this.exchange.send({ after })
    return this.nextRequestAt - now
  }

  /** Under write load, the next scheduled check may be minutes away. Returns the milliseconds until a retry. */
  requestAfterRestart(): number {
    const { capture: { isChecked, lastApplied }, context: { machines }, options: { id, lastAtStart } } = this
    const isDue = !isChecked && lastAtStart > 0 && lastApplied > lastAtStart && this.capture.stop === never
    return isDue && machines !== undefined && this.context.members.includes(id) ? this.requestUrgently() : never
  }

  /** Requests an urgent check from the leader. Returns the milliseconds until the request may be repeated. */
  requestUrgently(): number {
    const now = this.options.clock.now()
    if (now < this.nextUrgentAt) return this.nextUrgentAt - now
    this.nextUrgentAt = now + urgentTimeout
    this.context.schedule.isUrgent = true
    this.context.progress.onUrgent(this.capture.lastApplied)
    this.exchange.send({ after: this.capture.lastApplied, isUrgent: true })
    return urgentTimeout
  }

  /** Lets the next urgent request go out immediately. */
  resetUrgentDelay(): void {
    this.nextUrgentAt = 0
  }

  private isComplete(after: Index): boolean {
    return this.context.hashes.isComplete(this.context.inUse, after, this.options.membership())
  }
}
