/**
 * A simulated host: its clocks, and at most one process that faults can stop, kill, pause and restart.
 *
 * Several faults can affect a host concurrently. A stopping process can therefore still be killed, and no new process
 * starts until the previous one has exited.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Scope from "effect/Scope"
import * as Simulation from "../../Simulation.ts"
import { SkewedClock } from "./skewedClock.ts"

type Process = Simulation.Process<void, unknown>

/** Callbacks for the exit of the host's process. */
export interface Options {
  /** Called after a process is stopped or killed. A killed process leaves its connections and locks behind. */
  readonly onRemoval?: (isKilled: boolean) => Effect.Effect<void>
  /** Called when a process exits on its own. */
  readonly onEnd?: (exit: Exit.Exit<void, unknown>) => Effect.Effect<void, never, Simulation.Simulation>
}

export class SimulatedHost {
  readonly name: string
  readonly clock: SkewedClock
  /** The running process. */
  process: Process | undefined
  private readonly options: Options
  private isStarting = false
  private latest: Process | undefined
  private pausedAt: number | undefined
  private isSuspended = false
  /** `stop` adds a process to `terminating`. `kill` adds it to both sets. */
  private readonly terminating = new WeakSet<Process>()
  private readonly killed = new WeakSet<Process>()

  /** `now` reads the true time in milliseconds. */
  constructor(name: string, now: () => number, options: Options = {}) {
    this.name = name
    this.clock = new SkewedClock(now)
    this.options = options
  }

  get isPaused(): boolean {
    return this.pausedAt !== undefined
  }

  /** Waits until the most recently started process has exited. */
  get ended(): Effect.Effect<Exit.Exit<void, unknown>> {
    return this.latest?.exit ?? Effect.succeed(Exit.void)
  }

  /** Runs an effect in a new process, unless a process is already running. */
  readonly start = Effect.fnUntraced({ self: this }, function*(
    program: Effect.Effect<void, unknown, Scope.Scope>
  ): Effect.fn.Return<void, never, Simulation.Simulation> {
    if (this.process !== undefined || this.isStarting) return
    this.isStarting = true
    const main = Effect.flatMap(
      Clock.Clock,
      (base) => Effect.provideService(program, Clock.Clock, this.clock.over(base))
    )
    const process = yield* Simulation.spawn(this.name, main)
    this.process = process
    this.latest = process
    this.isStarting = false
    yield* Effect.forkDetach(Effect.flatMap(process.exit, (exit) => this.onExit(process, exit)))
  }, Effect.uninterruptible)

  private onExit(process: Process, exit: Exit.Exit<void, unknown>) {
    if (this.terminating.has(process)) return Effect.void
    this.process = undefined
    this.pausedAt = undefined
    return this.options.onEnd?.(exit) ?? Effect.void
  }

  /** Kills the process immediately. Its finalizers do not run. */
  get kill(): Effect.Effect<void> {
    return this.end("kill")
  }

  /** Shuts the process down gracefully. Its finalizers run. */
  get stop(): Effect.Effect<void> {
    return this.end("stop")
  }

  /** Must be uninterruptible. An interruption would leave `process` set, and `start` would then do nothing. */
  private readonly end = Effect.fnUntraced({ self: this }, function*(signal: "kill" | "stop") {
    const { process } = this
    if (process === undefined) return
    this.terminating.add(process)
    if (signal === "kill") this.killed.add(process)
    // A paused process cannot handle the stop request, so resume it first.
    if (signal === "stop") yield* this.resume
    yield* process[signal]
    if (this.process !== process) return
    this.process = undefined
    this.pausedAt = undefined
    yield* this.options.onRemoval?.(this.killed.has(process)) ?? Effect.void
  }, Effect.uninterruptible)

  /** Pauses the process. If the whole host is suspended, its monotonic clock stops too. */
  readonly pause = Effect.fnUntraced({ self: this }, function*(isSuspended = false) {
    if (this.process === undefined || this.pausedAt !== undefined) return
    this.pausedAt = yield* Clock.currentTimeMillis
    this.isSuspended = isSuspended
    yield* this.process.pause
  })

  readonly resume: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const { pausedAt, process } = this
    if (process === undefined || pausedAt === undefined) return
    // Clear `pausedAt` before yielding: two faults may end concurrently, and the scheduler can switch between them at
    // each `yield*`.
    this.pausedAt = undefined
    if (this.isSuspended) this.clock.suspended((yield* Clock.currentTimeMillis) - pausedAt)
    yield* process.resume
  })
}
