/**
 * Schedules the tasks of simulated processes.
 *
 * Effect gives every part of a fiber to a scheduler as a task. This one chooses the next task at random. Time advances
 * when no task is left.
 *
 * Every task belongs to a process. The tasks of a killed process are dropped. If another process wakes one of its
 * fibers, the scheduler makes the fiber yield before its first operation. So a killed process runs no finalizer, as
 * under `kill -9`. The tasks of a paused process are kept until it resumes.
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
  /** The tasks that it could not run while it was paused. */
  held: Array<() => void>
  /** When it ran last. */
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

export class Machine {
  readonly time: SimulatedTime<Owner>
  readonly trace: Trace.Trace = Trace.make()
  /**
   * Random numbers for the programs. The scheduler has its own, so that it does not depend on how many a program draws.
   */
  readonly random: Random.Random
  readonly #chance: Random.Random
  readonly #maxOperations: number
  #tasks: Array<Task> = []
  /** The number of operations after which the running fiber yields. */
  #allowance: number
  #isStepping = false
  /** The process that a promise, a file or a socket has woken last. */
  wokenFromOutside: Owner | undefined

  constructor(options: Options) {
    this.time = new SimulatedTime(options.start)
    this.random = seeded(`${options.seed} programs`)
    this.#chance = seeded(`${options.seed} schedule`)
    this.#maxOperations = options.maxOperations
    this.#allowance = options.maxOperations
  }

  /** Whether time is to advance with the next step. */
  get isIdle(): boolean {
    return this.#tasks.length === 0
  }

  /** Runs one task, or advances time to the next timer. Returns false if there is neither. */
  step(): boolean {
    const task = this.#take()
    if (task === undefined) return this.#wake()
    this.#allowance = 1 + this.#below(this.#maxOperations)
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

  /** The scheduler for fibers of this process. It ignores priorities, because programs must not rely on them. */
  schedulerOf(owner: Owner): Scheduler.Scheduler {
    const dispatcher: Scheduler.SchedulerDispatcher = {
      scheduleTask: (task) => {
        this.#notice(owner)
        this.schedule(owner, task)
      },
      flush: () => {}
    }
    return {
      executionMode: "async",
      shouldYield: (fiber) => {
        this.#notice(owner)
        return owner.status !== "running" || fiber.currentOpCount >= this.#allowance
      },
      makeDispatcher: () => dispatcher
    }
  }

  #notice(owner: Owner): void {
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

  say(who: string, what: string): void {
    this.trace.add(`${this.time.now} ${who}: ${what}`)
  }

  #take(): Task | undefined {
    const last = this.#tasks.pop()
    if (last === undefined) return undefined
    const place = this.#below(this.#tasks.length + 1)
    const task = this.#tasks[place]
    if (task === undefined) return last
    this.#tasks[place] = last
    return task
  }

  #wake(): boolean {
    const due = this.time.advance(({ owner }) => owner.status !== "dead")
    this.trace.mix(this.time.now)
    // Timers of the same time fire in random order. One may cancel another, which then does nothing.
    for (const { fire, owner } of due) this.schedule(owner, fire)
    return due.length > 0
  }

  #below(bound: number): number {
    if (bound === 1) return 0
    const choice = Math.floor(this.#chance.nextDoubleUnsafe() * bound)
    this.trace.mix(choice)
    return choice
  }
}

/** Effect's own random generator, which is available only in an effect. */
const seeded = (seed: string): Random.Random => Effect.runSync(Random.withSeed(Random.Random, seed))
