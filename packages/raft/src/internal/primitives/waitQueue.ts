/** A FIFO queue of callers that wait for a result. All have the same timeout, so they expire in order. */

export interface Waiting {
  /** Undefined once the caller has its result or has cancelled. */
  answer: object | undefined
  /** Undefined until the caller's timeout starts. */
  expiresAt?: number | undefined
}

const never = Number.POSITIVE_INFINITY

/** `add` removes completed callers once they outnumber the waiting callers by more than this margin. */
const maxCompleted = 64

const isOpen = ({ answer }: Waiting): boolean => answer !== undefined

export class WaitQueue<C extends Waiting> {
  /** An array is faster than a set, because completed callers are removed in bulk. */
  private queue: Array<C> = []
  private open = 0

  /** The number of waiting callers. */
  get count(): number {
    return this.open
  }

  get isIdle(): boolean {
    return this.open === 0
  }

  get all(): ReadonlyArray<C> {
    return this.queue.filter(isOpen)
  }

  add(caller: C): void {
    if (this.queue.length > 2 * this.open + maxCompleted) this.queue = this.queue.filter(isOpen)
    this.queue.push(caller)
    this.open++
  }

  /** Marks a caller as no longer waiting. */
  giveUp(caller: C): void {
    if (caller.answer === undefined) return
    caller.answer = undefined
    this.open--
  }

  postpone(millis: number): void {
    for (const caller of this.queue) if (caller.expiresAt !== undefined) caller.expiresAt += millis
  }

  /** Starts the timeouts of these waiting callers again, which moves them to the end of the queue. */
  restart(callers: ReadonlyArray<C>, expiresAt: number): void {
    // Optimization: late callers are at the front, so the rest of the queue is not scanned.
    const { queue } = this
    const moved = new Set(callers)
    let kept = 0
    for (const caller of queue) {
      if (moved.size === 0) break
      if (!moved.delete(caller)) queue[kept++] = caller
    }
    queue.splice(kept, callers.length)
    for (const caller of callers) {
      caller.expiresAt = expiresAt
      queue.push(caller)
    }
  }

  /** Returns the callers whose deadline has passed. */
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

  /** The next deadline, or infinity if there is none. */
  get expiry(): number {
    // Optimization: drop completed callers from the front, so that later calls do not scan them.
    const first = this.queue.findIndex(isOpen)
    if (first > 0) this.queue.splice(0, first)
    else if (first < 0 && this.queue.length > 0) this.queue = []
    for (const { answer, expiresAt } of this.queue) {
      if (answer !== undefined && expiresAt !== undefined) return expiresAt
    }
    return never
  }
}
