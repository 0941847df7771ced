/**
 * The rejections that a shutdown on a signal causes. A program that awaits an endless loop has no handler for them, or
 * one that exits, so they would end the process before the node has stopped. The calls stay pending instead.
 */
import * as Effect from "effect/Effect"
import type { Fiber } from "effect/Fiber"

export class HeldRejections {
  private readonly errors = new Set<unknown>()
  private readonly waiting: Array<() => void> = []
  private delivery: Fiber<void> | undefined

  hold(error: unknown): Promise<never> {
    this.errors.add(error)
    return new Promise((_, reject) => this.waiting.push(() => reject(error)))
  }

  includes(error: unknown): boolean {
    return this.errors.has(error)
  }

  /** Whether the handlers of delivered rejections are running. */
  get isDelivering(): boolean {
    return this.delivery !== undefined && this.delivery.pollUnsafe() === undefined
  }

  deliver(): void {
    if (this.waiting.length === 0) return
    // Node runs the handlers, including those of `unhandledRejection`, before the next timer.
    this.delivery = Effect.runFork(Effect.sleep(1))
    for (const reject of this.waiting.splice(0)) reject()
  }
}
