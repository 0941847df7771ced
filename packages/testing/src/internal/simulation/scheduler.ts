/**
 * The deterministic scheduler of simulated processes.
 *
 * When a fiber yields, Effect submits its continuation to the scheduler as a task. This scheduler picks the next task
 * at random, and advances time when no task is left.
 *
 * Every task belongs to a process. A killed process's tasks are dropped. If one of its fibers is woken later, the fiber
 * yields immediately and never resumes. A killed process therefore runs no finalizers, as with `kill -9`. A paused
 * process's tasks are held until it resumes.
 */
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import type * as Scheduler from "effect/Scheduler"
import * as Trace from "../../Trace.ts"
import { SimulatedTime } from "./virtualClock.ts"

/** The process that a task belongs to. */
export interface Owner {
  readonly name: string
  status: "running" | "paused" | "dead"
  /** The tasks held while the process is paused. */
  held: Array<() => void>
  /** The time at which the process last ran. */
  ranAt?: number
}

interface Task {
  readonly owner: Owner
  readonly run: () => void
}

export interface Options {
  readonly seed: number | string
  readonly maxOperations: number
  readonly start: number
}

export class SimulatedScheduler {
  readonly time: SimulatedTime<Owner>
  readonly trace: Trace.Trace = Trace.make()
  /**
   * Random numbers for simulated code. The scheduler has its own generator, so using these numbers does not change the
   * schedule.
   */
  readonly random: Random.Random
  readonly #scheduleRandom: Random.Random
  readonly #maxOperations: number
  #tasks: Array<Task> = []
  /** The number of operations after which the running fiber yields. */
  #operationBudget: number
  #isStepping = false
  /** The process most recently woken by a promise, a file or a socket. */
  wokenFromOutside: Owner | undefined

  constructor(options: Options) {
    this.time = new SimulatedTime(options.start)
    this.random = seeded(`${options.seed} programs`)
    this.#scheduleRandom = seeded(`${options.seed} schedule`)
    this.#maxOperations = options.maxOperations
    this.#operationBudget = options.maxOperations
  }

  /** Whether the next step advances time. */
  get isIdle(): boolean {
    return this.#tasks.length === 0
  }

  /** Runs one task, or advances time to the next timer. Returns false if there is neither. */
  step(): boolean {
    const task = this.#take()
    if (task === undefined) return this.#wake()
    this.#operationBudget = 1 + this.#below(this.#maxOperations)
    task.owner.ranAt = this.time.now
    this.#isStepping = true
    task.run()
    this.#isStepping = false
    return true
  }

  schedule(owner: Owner, run: () => void): void {
    if (owner.status === "running") this.#tasks.push({ owner, run })
    else if (owner.status === "paused") owner.held.push(run)
  }

  /**
   * Returns the Effect scheduler for a process. The scheduler ignores task priorities, because code must not rely on
   * them.
   */
  schedulerOf(owner: Owner): Scheduler.Scheduler {
    const dispatcher: Scheduler.SchedulerDispatcher = {
      scheduleTask: (task) => {
        this.#recordExternalWake(owner)
        this.schedule(owner, task)
      },
      flush: () => {}
    }
    return {
      executionMode: "async",
      shouldYield: (fiber) => {
        this.#recordExternalWake(owner)
        return owner.status !== "running" || fiber.currentOpCount >= this.#operationBudget
      },
      makeDispatcher: () => dispatcher
    }
  }

  #recordExternalWake(owner: Owner): void {
    if (!this.#isStepping) this.wokenFromOutside = owner
  }

  pause(owner: Owner): void {
    if (owner.status !== "running") return
    owner.status = "paused"
    owner.held = this.#tasks.filter((task) => task.owner === owner).map(({ run }) => run)
    this.#tasks = this.#tasks.filter((task) => task.owner !== owner)
  }

  resume(owner: Owner): void {
    if (owner.status !== "paused") return
    const { held } = owner
    owner.status = "running"
    owner.held = []
    for (const run of held) this.schedule(owner, run)
  }

  kill(owner: Owner): void {
    owner.status = "dead"
    owner.held = []
    this.#tasks = this.#tasks.filter((task) => task.owner !== owner)
  }

  log(processName: string, event: string): void {
    this.trace.add(`${this.time.now} ${processName}: ${event}`)
  }

  #take(): Task | undefined {
    const last = this.#tasks.pop()
    if (last === undefined) return undefined
    const index = this.#below(this.#tasks.length + 1)
    const task = this.#tasks[index]
    if (task === undefined) return last
    this.#tasks[index] = last
    return task
  }

  #wake(): boolean {
    const due = this.time.advance(({ owner }) => owner.status !== "dead")
    this.trace.mix(this.time.now)
    // Timers with the same deadline fire in random order. A timer that is cancelled in the meantime has no effect.
    for (const { fire, owner } of due) this.schedule(owner, fire)
    return due.length > 0
  }

  #below(bound: number): number {
    if (bound === 1) return 0
    const choice = Math.floor(this.#scheduleRandom.nextDoubleUnsafe() * bound)
    this.trace.mix(choice)
    return choice
  }
}

/** Extracts Effect's seeded random generator, which is available only inside an effect. */
const seeded = (seed: string): Random.Random => Effect.runSync(Random.withSeed(Random.Random, seed))
