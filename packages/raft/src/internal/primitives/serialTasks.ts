/**
 * Runs tasks one at a time. If none is under way, a task starts inside the call that announces it. So a write begins
 * within the turn of the loop that requested it, and waits for no other fiber.
 *
 * The fiber of `run` only waits: it ends when a task fails, and interrupting it interrupts the task under way. Waking
 * it for each task would take longer than most tasks do. So each task runs in a fiber of its own, and most tasks end
 * without suspending that fiber.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import type { SchedulerDispatcher } from "effect/Scheduler"
import * as Eager from "./eager.ts"

export interface Options<E> {
  /** Returns the next task, or undefined if there is none. Returns a success if it has done the task itself. */
  readonly next: () => Effect.Effect<void, E> | undefined
  /** Interrupting `run` waits for the end of the task under way, instead of interrupting it. */
  readonly uninterruptible?: boolean
}

/** What the tasks use of the fiber of `run`. */
interface Runner<E> {
  readonly fork: (effect: Effect.Effect<void, E>) => Fiber.Fiber<void, E>
  readonly dispatcher: SchedulerDispatcher
  readonly end: (exit: Exit.Exit<never, E>) => void
}

/** After this many tasks in a row, other code of the process gets its turn. */
const maxInRow = 64

export class SerialTasks<E> {
  private readonly options: Options<E>
  /** Undefined unless `run` runs. */
  private runner: Runner<E> | undefined
  /** A task is under way; others that are announced follow it. Stays true after a failure. */
  private isBusy = false
  private isDue = false
  private underWay: Fiber.Fiber<void, E> | undefined

  constructor(options: Options<E>) {
    this.options = options
  }

  /** Runs all tasks, until one fails. */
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
        return this.underWay === undefined ? Effect.void : Fiber.interrupt(this.underWay)
      })
    })
  )

  /** Announces a task, which runs at once or after the one under way. */
  readonly start = (): void => {
    this.isDue = false
    if (!this.isBusy) this.proceed()
  }

  /**
   * Announces a task, which runs once all code that is ready to run now has run. If it is called several times before
   * that, the task runs once.
   */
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
        if (!Eager.isOver(effect) && !this.isOver(this.runner.fork(effect))) return
        if (done === maxInRow) return this.runner.dispatcher.scheduleTask(() => this.proceed(), 0)
      }
      this.isBusy = false
    } catch (defect) {
      this.runner?.end(Exit.die(defect))
    }
  }

  /** Returns whether the task is done. If not, the next one follows when its fiber has succeeded. */
  private isOver(fiber: Fiber.Fiber<void, E>): boolean {
    const exit = fiber.pollUnsafe()
    if (exit !== undefined && Exit.isSuccess(exit)) return true
    this.underWay = fiber
    fiber.addObserver((end) => {
      this.underWay = undefined
      if (Exit.isFailure(end)) this.runner?.end(Exit.failCause(end.cause))
      else this.proceed()
    })
    return false
  }
}
