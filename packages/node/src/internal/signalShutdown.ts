/**
 * Disposes the process's runtimes on SIGTERM and SIGINT.
 *
 * - If nothing else handles the signal, requests drain, the runtimes stop, and the signal then ends the process.
 * - Otherwise the other handler is in charge. On request, its call of `process.exit` waits for the runtimes.
 */
import * as PackageCopies from "effect-raft/shared/PackageCopies"
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import { constants } from "node:os"
import { HttpRequests } from "./httpRequests.ts"

const signals = ["SIGTERM", "SIGINT"] as const
type Signal = typeof signals[number]

/** How long a shutdown waits for open requests, and a reload for pending promises, in milliseconds. */
export const drainTimeout = 5000

/** How long the end of the process waits for the runtimes, in milliseconds. */
const disposeTimeout = 60_000

/** The listeners of `signal-exit` 3 and 4, which many tools load. They act only if a signal has no other listener. */
const passiveListeners = (): number =>
  [Reflect.get(process, "__signal_exit_emitter__"), Reflect.get(globalThis, Symbol.for("signal-exit emitter"))]
    .map((emitter: unknown) => Predicate.hasProperty(emitter, "count") ? Number(emitter.count) : 0)
    .reduce((sum, count) => sum + count)

/** Whether an exit code reports something other than success or one of the signals. */
const isFailure = (code: number): boolean =>
  code !== 0 && signals.every((signal) => code !== 128 + constants.signals[signal])

class SignalShutdown {
  /** Each runtime's `disposeEffect`, and whether `process.exit` waits for it. */
  private readonly runtimes = new Map<Effect.Effect<void>, boolean>()
  private readonly requests = new HttpRequests()
  private readonly listeners = { SIGTERM: () => this.onSignal("SIGTERM"), SIGINT: () => this.onSignal("SIGINT") }
  private phase: "Running" | "AwaitingExit" | "Stopping" = "Running"
  private restoreExit: (() => void) | undefined

  add(dispose: Effect.Effect<void>, { delaysExit = false } = {}): void {
    if (this.runtimes.size === 0) {
      // As the first listener, it still counts those that were added with `once`.
      for (const signal of signals) process.prependListener(signal, this.listeners[signal])
      this.requests.watch()
    }
    this.runtimes.set(dispose, delaysExit || this.runtimes.get(dispose) === true)
  }

  remove(dispose: Effect.Effect<void>): void {
    if (this.runtimes.delete(dispose) && this.runtimes.size === 0) this.uninstall()
  }

  private uninstall(): void {
    for (const signal of signals) process.off(signal, this.listeners[signal])
    this.requests.unwatch()
  }

  private onSignal(signal: Signal): void {
    // Ctrl-C arrives twice if a parent process also forwards it.
    if (this.phase === "Stopping") return
    const isHandled = process.listenerCount(signal) - passiveListeners() > 1
    if (!isHandled) return this.stop(this.requests.drain, () => this.raise(signal))
    // The other handler may count the listeners, or raise the signal again for its default action.
    process.off(signal, this.listeners[signal])
    if (![...this.runtimes.values()].includes(true)) return
    if (this.phase === "Running") this.delayExit()
    process.nextTick(() => {
      if (this.runtimes.size > 0) process.prependListener(signal, this.listeners[signal])
    })
  }

  /** Next.js has no hook between its cleanup and its exit. */
  private delayExit(): void {
    this.phase = "AwaitingExit"
    const { exit } = process
    this.restoreExit = () => void (process.exit = exit)
    Reflect.set(process, "exit", (...code: Parameters<typeof exit>) => {
      if (this.phase !== "Stopping") this.stop(Effect.void, () => process.exit(...code))
      else if (isFailure(Number(code[0] ?? process.exitCode ?? 0))) exit(...code)
    })
  }

  private raise(signal: Signal): void {
    this.uninstall()
    // `signal-exit` runs its callbacks now, and would not get another turn of the event loop.
    process.emit(signal, signal)
    process.kill(process.pid, signal)
    // A container's first process has no default action.
    process.exit(128 + constants.signals[signal])
  }

  private stop(drain: Effect.Effect<void>, end: () => void): void {
    this.phase = "Stopping"
    // Disposal is uninterruptible, so the timeout applies to a promise.
    const disposeAll = Effect.promise(() => Promise.all([...this.runtimes.keys()].map(disposeOrLog)))
    Effect.timeoutOption(drain, drainTimeout).pipe(
      Effect.andThen(Effect.timeoutOrElse(disposeAll, {
        duration: disposeTimeout,
        orElse: () => Effect.logError(`a runtime did not stop within ${disposeTimeout} ms, so the process exits now`)
      })),
      Effect.runFork
    ).addObserver(() => {
      this.restoreExit?.()
      end()
    })
  }
}

const disposeOrLog = (dispose: Effect.Effect<void>): Promise<void> =>
  Effect.runPromise(Effect.catchCause(dispose, (cause) => Effect.logError("a runtime did not stop cleanly", cause)))

/** The instance is kept on `process`, where every copy of this module finds it. */
export const ofProcess = (): SignalShutdown =>
  PackageCopies.stateOf(process, "node/signalShutdown", () => new SignalShutdown())
