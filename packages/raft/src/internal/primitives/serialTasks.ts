/**
 * A serial task runner. An idle runner starts a task synchronously. For example, a write starts in the same loop
 * iteration that requested it.
 *
 * The `run` fiber only supervises: it fails when a task fails, and interrupting `run` interrupts the task in flight.
 * Each task runs in its own fiber. Most tasks complete without suspending, so forking a fiber is cheaper than waking
 * `run`.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import type { SchedulerDispatcher } from "effect/Scheduler"
import * as Eager from "./eager.ts"

export interface Options<E> {
  /**
   * Returns the next task, or undefined if there is none. `next` may also run the task itself and return a successful
   * `Exit`.
   */
  readonly next: () => Effect.Effect<void, E> | undefined
  /** If set, interrupting `run` waits for the task in flight instead of interrupting it. */
  readonly uninterruptible?: boolean
}

/** The functions that run tasks in the context of the `run` fiber. */
interface Runner<E> {
  readonly fork: (effect: Effect.Effect<void, E>) => Fiber.Fiber<void, E>
  readonly dispatcher: SchedulerDispatcher
  readonly end: (exit: Exit.Exit<never, E>) => void
}

/** After this many consecutive tasks, the runner yields to other work in the process. */
const maxConsecutive = 64

export class SerialTasks<E> {
  private readonly options: Options<E>
  /** Defined only while `run` is running. */
  private runner: Runner<E> | undefined
  /** Whether a task is in flight, so that new tasks must wait. Stays true after a failure. */
  private isBusy = false
  private isDue = false
  private inFlight: Fiber.Fiber<void, E> | undefined

  constructor(options: Options<E>) {
    this.options = options
  }

  /** Runs tasks until one fails. */
  readonly run: Effect.Effect<never, E> = Effect.withFiber((fiber) =>
    Effect.callback((end) => {
      const { uninterruptible = false } = this.options
      const fork = Effect.runForkWith(fiber.context)
      this.runner = {
        fork: (effect) => fork(effect, { uninterruptible }),
        dispatcher: fiber.currentDispatcher,
        end
      }
      this.start()
      return Effect.suspend(() => {
        this.runner = undefined
        return this.inFlight === undefined ? Effect.void : Fiber.interrupt(this.inFlight)
      })
    })
  )

  /** Schedules a task, which runs immediately or after the task in flight. */
  readonly start = (): void => {
    this.isDue = false
    if (!this.isBusy) this.proceed()
  }

  /** Schedules a task to run after all currently runnable code. Calls made before it runs are coalesced into one. */
  readonly startSoon = (): void => {
    if (this.isBusy || this.isDue || this.runner === undefined) return
    this.isDue = true
    this.runner.dispatcher.scheduleTask(this.start, 0)
  }

  private proceed(): void {
    this.isBusy = true
    try {
      for (let done = 0; this.runner !== undefined; done++) {
        const effect = this.options.next()
        if (effect === undefined) break
        if (!Eager.hasSucceeded(effect) && !this.observe(this.runner.fork(effect))) return
        if (done === maxConsecutive) return this.runner.dispatcher.scheduleTask(() => this.proceed(), 0)
      }
      this.isBusy = false
    } catch (defect) {
      this.runner?.end(Exit.die(defect))
    }
  }

  /**
   * Returns whether the task has already succeeded. If not, arranges for the next task to start once this task
   * succeeds.
   */
  private observe(fiber: Fiber.Fiber<void, E>): boolean {
    const exit = fiber.pollUnsafe()
    if (exit !== undefined && Exit.isSuccess(exit)) return true
    this.inFlight = fiber
    fiber.addObserver((end) => {
      this.inFlight = undefined
      if (Exit.isFailure(end)) this.runner?.end(Exit.failCause(end.cause))
      else this.proceed()
    })
    return false
  }
}
