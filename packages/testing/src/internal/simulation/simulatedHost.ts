/**
 * A simulated machine: its clocks, and at most one process, which faults end, pause and start again.
 *
 * Several faults may happen to one machine at the same time. So a process that is told to stop can still be killed, and
 * a machine whose process is about to end starts no other one.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Scope from "effect/Scope"
import * as Simulation from "../../Simulation.ts"
import { SkewedClock } from "./skewedClock.ts"

type Process = Simulation.Process<void, unknown>

/** What happens on the machine besides. */
export interface Options {
  /** A process was ended from outside. If it was killed, its connections and locks are still there. */
  readonly onRemoval?: (isKilled: boolean) => Effect.Effect<void>
  /** A process has ended by itself. */
  readonly onEnd?: (exit: Exit.Exit<void, unknown>) => Effect.Effect<void, never, Simulation.Simulation>
}

export class SimulatedHost {
  readonly name: string
  readonly clock: SkewedClock
  /** The process that runs now. */
  process: Process | undefined
  private readonly options: Options
  private isStarting = false
  private latest: Process | undefined
  private pausedAt: number | undefined
  private isSuspended = false
  /** The processes that were asked to end, and those of them that were killed before they had finished. */
  private readonly asked = new WeakSet<Process>()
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

  /** Waits until the process that was started last has ended. */
  get ended(): Effect.Effect<Exit.Exit<void, unknown>> {
    return this.latest?.exit ?? Effect.succeed(Exit.void)
  }

  /** Runs a program in a new process, unless there is one. */
  readonly start = Effect.fnUntraced({ self: this }, function*(
    program: Effect.Effect<void, unknown, Scope.Scope>
  ): Effect.fn.Return<void, never, Simulation.Simulation> {
    if (this.process !== undefined || this.isStarting) return
    this.isStarting = true
    const life = Effect.flatMap(
      Clock.Clock,
      (base) => Effect.provideService(program, Clock.Clock, this.clock.over(base))
    )
    const process = yield* Simulation.spawn(this.name, life)
    this.process = process
    this.latest = process
    this.isStarting = false
    yield* Effect.forkDetach(Effect.flatMap(process.exit, (exit) => this.onExit(process, exit)))
  }, Effect.uninterruptible)

  private onExit(process: Process, exit: Exit.Exit<void, unknown>) {
    if (this.asked.has(process)) return Effect.void
    this.process = undefined
    this.pausedAt = undefined
    return this.options.onEnd?.(exit) ?? Effect.void
  }

  /** Ends the process at once. Its finalizers do not run. */
  get kill(): Effect.Effect<void> {
    return this.end("kill")
  }

  /** Ends the process in good order. Its finalizers run. */
  get stop(): Effect.Effect<void> {
    return this.end("stop")
  }

  /** This cannot be interrupted, because otherwise no other process could be started. */
  private readonly end = Effect.fnUntraced({ self: this }, function*(how: "kill" | "stop") {
    const { process } = this
    if (process === undefined) return
    this.asked.add(process)
    if (how === "kill") this.killed.add(process)
    // A paused process does not see that it is to stop, so it must go on first.
    if (how === "stop") yield* this.resume
    yield* process[how]
    if (this.process !== process) return
    this.process = undefined
    this.pausedAt = undefined
    yield* this.options.onRemoval?.(this.killed.has(process)) ?? Effect.void
  }, Effect.uninterruptible)

  /** Pauses the process. If the whole machine is suspended, its monotonic clock stands still. */
  readonly pause = Effect.fnUntraced({ self: this }, function*(isSuspended = false) {
    if (this.process === undefined || this.pausedAt !== undefined) return
    this.pausedAt = yield* Clock.currentTimeMillis
    this.isSuspended = isSuspended
    yield* this.process.pause
  })

  readonly resume: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const { pausedAt, process } = this
    if (process === undefined || pausedAt === undefined) return
    // Two faults may end at the same time, and the scheduler may change between them at each `yield*`.
    this.pausedAt = undefined
    if (this.isSuspended) this.clock.suspended((yield* Clock.currentTimeMillis) - pausedAt)
    yield* process.resume
  })
}
