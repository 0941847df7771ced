/** The running items of one holder of the lock, which a cancellation interrupts. */
import type * as Fiber from "effect/Fiber"
import type { Report, Run } from "./exchange.ts"

export class Runs {
  readonly #fork: (run: Run) => Fiber.Fiber<Report>
  readonly #onReport: (report: Report) => void
  readonly #fibers = new Map<number, Fiber.Fiber<Report>>()
  #cancelled: ReadonlySet<number> = new Set()

  constructor(fork: (run: Run) => Fiber.Fiber<Report>, onReport: (report: Report) => void) {
    this.#fork = fork
    this.#onReport = onReport
  }

  /** The IDs of the runs that have no report, including those that a lost lease has interrupted. */
  get unreported(): Iterable<number> {
    return this.#fibers.keys()
  }

  start(run: Run): void {
    const { id, round } = run
    // The status may show a cancellation before the reply with its run arrives.
    const fiber = this.#fork(this.#cancelled.has(id) ? { ...run, isCancelled: true } : run)
    this.#fibers.set(id, fiber)
    fiber.addObserver((exit) => {
      if (exit._tag === "Failure" && !this.#cancelled.has(id)) return
      this.#fibers.delete(id)
      this.#onReport(exit._tag === "Success" ? exit.value : { _tag: "Rejected", id, round, cause: "" })
    })
  }

  cancel(ids: ReadonlyArray<number>): void {
    // A member that lags may omit a cancellation that an earlier status has shown.
    this.#cancelled = new Set([...ids, ...Array.from(this.#cancelled).filter((id) => this.#fibers.has(id))])
    for (const id of ids) this.#fibers.get(id)?.interruptUnsafe()
  }
}
