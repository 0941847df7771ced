/**
 * One runtime per name and process, however often the module that defines it is evaluated.
 *
 * Each evaluation gets a handle that forwards to the current runtime, because a route that was loaded earlier keeps
 * its copy of the module. The registry is global, because a bundler may evaluate this module several times too.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import * as Runtime from "effect/Runtime"

/** How long a replacement waits for the pending promises of the old runtime, in milliseconds. */
const drainTimeout = 5000

const isProduction = (): boolean => process.env.NODE_ENV === "production"

/** The runtime of one evaluation. It builds its layer only after all earlier generations have stopped. */
class Generation<R, E> {
  readonly runtime: ManagedRuntime.ManagedRuntime<R, E>
  private readonly layer: Layer.Layer<R, E>
  private readonly pending = new Set<Promise<unknown>>()
  private readonly awaitPrevious: Effect.Effect<unknown>
  private hasStarted = false
  private hasFailed = false

  constructor(layer: Layer.Layer<R, E>, previous?: Generation<R, E>) {
    const wasRunning = previous !== undefined && previous.hasStarted && !previous.isDisposed
    const stopped = previous?.retire()
    this.layer = layer
    this.awaitPrevious = stopped === undefined ? Effect.void : Effect.promise(() => stopped)
    this.runtime = ManagedRuntime.make(Layer.unwrap(Effect.suspend(() => {
      this.hasStarted = true
      return Effect.as(this.awaitPrevious, Layer.tapCause(layer, () => Effect.sync(() => this.hasFailed = true)))
    })))
    // Cron jobs and workers must continue without a request.
    if (wasRunning) Effect.runFork(Effect.catchCause(this.runtime.contextEffect, (cause) => this.report(cause)))
  }

  /** Starts again after a failed start, because a corrected SQL file or a freed port causes no reload. */
  orRetry(): Generation<R, E> {
    return this.hasFailed && !this.isDisposed && !isProduction() ? new Generation(this.layer, this) : this
  }

  get isDisposed(): boolean {
    return this.runtime.scope.state._tag === "Closed"
  }

  get dispose(): Effect.Effect<void> {
    return Effect.ensuring(this.runtime.disposeEffect, this.awaitPrevious)
  }

  track<A>(call: Promise<A>): Promise<A> {
    this.pending.add(call)
    return call.finally(() => this.pending.delete(call))
  }

  /** Logs a failed start, unless a caller gets the error or the node has logged it. */
  private report(cause: Cause.Cause<E>): Effect.Effect<void> {
    const isUnseen = this.pending.size === 0 && !this.isDisposed && Runtime.getErrorReported(Cause.squash(cause))
    return isUnseen ? Effect.logError("the reloaded runtime did not start", cause) : Effect.void
  }

  private retire(): Promise<void> {
    return this.awaitPrevious.pipe(
      Effect.andThen(Effect.timeoutOption(Effect.promise(() => Promise.allSettled(this.pending)), drainTimeout)),
      Effect.andThen(this.dispose),
      Effect.catchCause((cause) => Effect.logError("the replaced runtime did not stop cleanly", cause)),
      Effect.runPromise
    )
  }
}

interface Slot<R, E> {
  current: Generation<R, E>
}

const handleOf = <R, E>(slot: Slot<R, E>): ManagedRuntime.ManagedRuntime<R, E> => {
  const disposeEffect = Effect.suspend(() => slot.current.dispose)
  const dispose = () => Effect.runPromise(disposeEffect)
  const runtime = () => (slot.current = slot.current.orRetry()).runtime
  const track = <A>(call: Promise<A>) => slot.current.track(call)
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
      return slot.current.runtime.cachedContext
    },
    contextEffect: Effect.suspend(() => runtime().contextEffect),
    context: () => track(runtime().context()),
    runPromise: (effect, options) => track(runtime().runPromise(effect, options)),
    runPromiseExit: (effect, options) => track(runtime().runPromiseExit(effect, options)),
    runFork: (effect, options) => runtime().runFork(effect, options),
    runCallback: (effect, options) => runtime().runCallback(effect, options),
    runSync: (effect) => slot.current.runtime.runSync(effect),
    runSyncExit: (effect) => slot.current.runtime.runSyncExit(effect),
    disposeEffect,
    dispose,
    [Symbol.asyncDispose]: dispose
  }
}

export const make = <R, E>(name: string, layer: Layer.Layer<R, E>): ManagedRuntime.ManagedRuntime<R, E> => {
  const key = Symbol.for(`@effect-raft/node/runtime/${name}`)
  // A name belongs to one call in the application's source, so its layers have the same type.
  const slot: Slot<R, E> | undefined = Reflect.get(globalThis, key)
  if (slot === undefined) {
    const created = { current: new Generation(layer) }
    Reflect.set(globalThis, key, created)
    return handleOf(created)
  }
  // In production, another evaluation is another bundle of the same code.
  const isReusable = isProduction() && !slot.current.isDisposed
  if (!isReusable) slot.current = new Generation(layer, slot.current)
  return handleOf(slot)
}
