/**
 * One runtime per name and process, however often the module that defines it is evaluated.
 *
 * Each evaluation gets a handle that forwards to the current runtime, because a route that was loaded earlier keeps
 * its copy of the module. The registry is global, because a bundler may evaluate this module several times too.
 */
import { inEmptyContext } from "effect-raft/integration/Work"
import * as ShutdownTimeouts from "effect-raft/shared/ShutdownTimeouts"
import * as WorkerGroup from "effect-raft/shared/WorkerGroup"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import * as Runtime from "effect/Runtime"
import * as SignalShutdown from "./signalShutdown.ts"

const isProduction = (): boolean => process.env.NODE_ENV === "production"

/** The first call builds the layer, whose fibers would otherwise keep that request's `AsyncLocalStorage`. */
const outsideRequests = <R, E>(layer: Layer.Layer<R, E>): Layer.Layer<R, E> =>
  Layer.fromBuild((memoMap, scope) => inEmptyContext(Layer.buildWithMemoMap(layer, memoMap, scope)))

/** The runtime of one evaluation. It builds its layer only after all earlier generations have stopped. */
class Generation<R, E> {
  readonly runtime: ManagedRuntime.ManagedRuntime<R, E>
  /** Counts the evaluations that have replaced the runtime. A retry keeps the number. */
  readonly evaluation: number
  private readonly workers = new WorkerGroup.WorkerGroup()
  private readonly layer: Layer.Layer<R, E>
  private readonly pending = new Set<Promise<unknown>>()
  private readonly awaitPrevious: Effect.Effect<unknown>
  /** The replaced generation, until it has stopped. */
  private previous: Generation<R, E> | undefined
  /** Serves the calls that arrive while `runtime` is disposed, from the same services. */
  private closing: ManagedRuntime.ManagedRuntime<R, never> | undefined
  private hasStarted = false
  private hasFailed = false

  constructor(layer: Layer.Layer<R, E>, evaluation: number, previous?: Generation<R, E>) {
    const wasRunning = previous !== undefined && previous.hasStarted && !previous.isDisposed
    const stopped = previous?.retire().then(() => this.previous = undefined)
    this.previous = previous
    this.evaluation = evaluation
    this.layer = layer
    this.awaitPrevious = stopped === undefined ? Effect.void : Effect.promise(() => stopped)
    this.runtime = ManagedRuntime.make(Layer.unwrap(Effect.suspend(() => {
      this.hasStarted = true
      const grouped = Layer.provideMerge(outsideRequests(layer), Layer.succeed(WorkerGroup.Current, this.workers))
      return Effect.as(this.awaitPrevious, Layer.tapCause(grouped, () => Effect.sync(() => this.hasFailed = true)))
    })))
    // Cron jobs and workers must continue without a request.
    if (wasRunning) Effect.runFork(Effect.catchCause(this.runtime.contextEffect, (cause) => this.report(cause)))
  }

  /** Starts again after a failed start, because a corrected SQL file or a freed port causes no reload. */
  orRetry(): Generation<R, E> {
    const shouldRetry = this.hasFailed && !this.isDisposed && !isProduction()
    return shouldRetry ? new Generation(this.layer, this.evaluation, this) : this
  }

  /**
   * The replaced generation whose running jobs may hold the handle of `evaluation`. Their calls cannot wait for this
   * generation, which waits for them.
   */
  finishing(evaluation: number): Generation<R, E> | undefined {
    const { previous } = this
    if (previous === undefined || previous.evaluation < evaluation) return undefined
    return previous.workers.isBusy ? previous : previous.finishing(evaluation)
  }

  get isDisposed(): boolean {
    return this.closing !== undefined || this.runtime.scope.state._tag === "Closed"
  }

  get forCalls(): ManagedRuntime.ManagedRuntime<R, E> {
    return this.closing ?? this.runtime
  }

  readonly dispose: Effect.Effect<void> = Effect.uninterruptible(Effect.suspend(() => {
    const stop = Effect.ensuring(this.workers.stopBefore(this.runtime.disposeEffect), this.awaitPrevious)
    const context = this.runtime.cachedContext
    if (context === undefined || this.closing !== undefined) return stop
    this.closing = ManagedRuntime.make(Layer.succeedContext(context))
    return Effect.ensuring(Effect.andThen(this.closing.contextEffect, stop), this.closing.disposeEffect)
  }))

  track<A>(call: Promise<A>): Promise<A> {
    if (!this.isDisposed) this.pending.add(call)
    return call.then((result) => {
      this.pending.delete(call)
      return result
    }, (error: unknown) => {
      this.pending.delete(call)
      // Until the scope closes, the services work, and a failure is the call's own.
      if (this.runtime.scope.state._tag !== "Closed") throw error
      return SignalShutdown.ofProcess().rejectUnlessEnding(error)
    })
  }

  /** Logs a failed start, unless a caller gets the error or the node has logged it. */
  private report(cause: Cause.Cause<E>): Effect.Effect<void> {
    const isUnseen = this.pending.size === 0 && !this.isDisposed && Runtime.getErrorReported(Cause.squash(cause))
    return isUnseen ? Effect.logError("the reloaded runtime did not start", cause) : Effect.void
  }

  private readonly settled: Effect.Effect<void> = Effect.suspend(() =>
    this.pending.size === 0
      ? Effect.void
      : Effect.andThen(Effect.promise(() => Promise.allSettled(this.pending)), this.settled)
  )

  private retire(): Promise<void> {
    return this.awaitPrevious.pipe(
      // No server has drained its requests before a reload, and a request may wait for a job.
      Effect.andThen(Effect.timeoutOption(this.settled, ShutdownTimeouts.drainTimeout())),
      Effect.andThen(this.dispose),
      Effect.catchCause((cause) => Effect.logError("the replaced runtime did not stop cleanly", cause)),
      Effect.runPromise
    )
  }
}

class Slot<R, E> {
  current: Generation<R, E>

  constructor(layer: Layer.Layer<R, E>) {
    this.current = new Generation(layer, 0)
  }

  readonly dispose: Effect.Effect<void> = Effect.ensuring(
    Effect.suspend(() => SignalShutdown.ofProcess().explainIfSlow(this.current.dispose)),
    Effect.sync(() => {
      if (this.current.isDisposed) SignalShutdown.ofProcess().remove(this.dispose)
    })
  )
}

const handleOf = <R, E>(slot: Slot<R, E>): ManagedRuntime.ManagedRuntime<R, E> => {
  const { current: { evaluation }, dispose: disposeEffect } = slot
  const dispose = () => Effect.runPromise(disposeEffect)
  const serving = () => slot.current.finishing(evaluation) ?? slot.current
  const runtime = () => {
    slot.current = slot.current.orRetry()
    return serving().forCalls
  }
  const track = <A>(call: Promise<A>) => serving().track(call)
  return {
    // This copies the type ID, which Effect does not export.
    ...slot.current.runtime,
    get memoMap() {
      return slot.current.runtime.memoMap
    },
    get scope() {
      return slot.current.runtime.scope
    },
    get cachedContext() {
      return serving().forCalls.cachedContext
    },
    contextEffect: Effect.suspend(() => runtime().contextEffect),
    context: () => track(runtime().context()),
    runPromise: (effect, options) => track(runtime().runPromise(effect, options)),
    runPromiseExit: (effect, options) => track(runtime().runPromiseExit(effect, options)),
    runFork: (effect, options) => runtime().runFork(effect, options),
    runCallback: (effect, options) => runtime().runCallback(effect, options),
    runSync: (effect) => serving().forCalls.runSync(effect),
    runSyncExit: (effect) => serving().forCalls.runSyncExit(effect),
    disposeEffect,
    dispose,
    [Symbol.asyncDispose]: dispose
  }
}

export const make = <R, E>(name: string, layer: Layer.Layer<R, E>): ManagedRuntime.ManagedRuntime<R, E> => {
  const key = Symbol.for(`@effect-raft/node/runtime/${name}`)
  // A name belongs to one call in the application's source, so its layers have the same type.
  const found: Slot<R, E> | undefined = Reflect.get(globalThis, key)
  const slot = found ?? new Slot(layer)
  // In production, another evaluation is another bundle of the same code.
  const isReusable = found === undefined || (isProduction() && !slot.current.isDisposed)
  if (!isReusable) slot.current = new Generation(layer, slot.current.evaluation + 1, slot.current)
  Reflect.set(globalThis, key, slot)
  SignalShutdown.ofProcess().add(slot.dispose)
  return handleOf(slot)
}

export const disposeBeforeExit = <R, E>(runtime: ManagedRuntime.ManagedRuntime<R, E>): void =>
  SignalShutdown.ofProcess().add(runtime.disposeEffect, { delaysExit: true })
