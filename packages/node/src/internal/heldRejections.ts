/**
 * The rejections that a shutdown on a signal causes. A program that awaits an endless loop has no handler for them, or
 * one that exits, so they would end the process before the node has stopped. The calls stay pending instead.
 */
export class HeldRejections {
  private readonly errors = new Set<unknown>()
  private readonly waiting: Array<() => void> = []

  hold(error: unknown): Promise<never> {
    this.errors.add(error)
    return new Promise((_, reject) => this.waiting.push(() => reject(error)))
  }

  includes(error: unknown): boolean {
    return this.errors.has(error)
  }

  deliver(): void {
    for (const reject of this.waiting.splice(0)) reject()
  }
}
