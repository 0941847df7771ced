/**
 * Callers that wait for answers, in the order in which they have asked. All wait equally long, so the time of the first
 * one is over first.
 */

export interface Waiting {
  /** Undefined once the caller has its answer, or wants none. */
  answer: object | undefined
  /** Undefined for those whose time has not begun. */
  expiresAt?: number | undefined
}

const never = Number.POSITIVE_INFINITY

/** `add` removes the callers that have their answers, once they outnumber the others by more than this. */
const mostAnswered = 64

const isOpen = ({ answer }: Waiting): boolean => answer !== undefined

export class WaitQueue<C extends Waiting> {
  /** Quicker than a set: those that have their answers leave it together. */
  private queue: Array<C> = []
  private open = 0

  /** How many wait. */
  get count(): number {
    return this.open
  }

  get isIdle(): boolean {
    return this.open === 0
  }

  /** Those who wait now. */
  get all(): ReadonlyArray<C> {
    return this.queue.filter(isOpen)
  }

  add(caller: C): void {
    if (this.queue.length > 2 * this.open + mostAnswered) this.queue = this.queue.filter(isOpen)
    this.queue.push(caller)
    this.open++
  }

  /** The caller wants no answer any more. */
  giveUp(caller: C): void {
    if (caller.answer === undefined) return
    caller.answer = undefined
    this.open--
  }

  /** Gives every caller more time. */
  postpone(millis: number): void {
    for (const caller of this.queue) if (caller.expiresAt !== undefined) caller.expiresAt += millis
  }

  /** Returns the callers whose time is over. */
  late(now: number): ReadonlyArray<C> {
    const late: Array<C> = []
    for (const caller of this.queue) {
      const { expiresAt = never } = caller
      if (!isOpen(caller)) continue
      if (expiresAt <= now) late.push(caller)
      else if (expiresAt < never) break
    }
    return late
  }

  /** When the time of the next caller is over; infinity without any. */
  get expiry(): number {
    // Quicker: those that have their answers are looked at once.
    const first = this.queue.findIndex(isOpen)
    if (first > 0) this.queue.splice(0, first)
    else if (first < 0 && this.queue.length > 0) this.queue = []
    for (const { answer, expiresAt } of this.queue) {
      if (answer !== undefined && expiresAt !== undefined) return expiresAt
    }
    return never
  }
}
