/**
 * The rejections that a shutdown on a signal causes. A program that awaits an endless loop has no handler for them, or
 * one that exits, so they would end the process before the node has stopped. They are held until then.
 */
import * as Effect from "effect/Effect"
import type { Fiber } from "effect/Fiber"

/** The time that `catch` and `finally` blocks get after the release. A promise does not show when they have ended. */
const handlerMillis = 1000

/** Paces a loop that calls the stopped runtime again after each rejection. */
const pauseMillis = 10

export class HeldRejections {
  private readonly errors = new Set<unknown>()
  private readonly waiting: Array<() => void> = []
  private delivery: Fiber<void> | undefined
  private isSettling = false

  hold(error: unknown): Promise<never> {
    this.errors.add(error)
    if (this.isSettling) Effect.runFork(Effect.delay(Effect.sync(() => this.deliver()), pauseMillis))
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

  /** Delivers all rejections, and waits for their handlers. */
  readonly settle: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    if (this.errors.size === 0) return
    this.isSettling = true
    this.deliver()
    yield* Effect.sleep(handlerMillis)
  })
}
