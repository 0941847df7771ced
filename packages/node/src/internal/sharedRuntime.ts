/**
 * One runtime per name and process, however often the module that defines it is evaluated.
 *
 * Each evaluation gets a handle that forwards to the current runtime, because a route that was loaded earlier keeps
 * its copy of the module. The registry is global, because a bundler may evaluate this module several times too.
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"

/** How long a replacement waits for the pending promises of the old runtime, in milliseconds. */
const drainTimeout = 5000

/** The runtime of one evaluation. It builds its layer only after all earlier generations have stopped. */
class Generation<R, E> {
  readonly runtime: ManagedRuntime.ManagedRuntime<R, E>
  private readonly pending = new Set<Promise<unknown>>()
  private readonly awaitPrevious: Effect.Effect<unknown>
  private hasStarted = false

  constructor(layer: Layer.Layer<R, E>, previous?: Generation<R, E>) {
    const wasRunning = previous !== undefined && previous.hasStarted && !previous.isDisposed
    const stopped = previous?.retire()
    this.awaitPrevious = stopped === undefined ? Effect.void : Effect.promise(() => stopped)
    this.runtime = ManagedRuntime.make(Layer.unwrap(Effect.suspend(() => {
      this.hasStarted = true
      return Effect.as(this.awaitPrevious, layer)
    })))
    // Cron jobs and workers must continue without a request. If the start fails, each call gets its error.
    if (wasRunning) this.runtime.runFork(Effect.void)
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
    contextEffect: Effect.suspend(() => slot.current.runtime.contextEffect),
    context: () => slot.current.track(slot.current.runtime.context()),
    runPromise: (effect, options) => slot.current.track(slot.current.runtime.runPromise(effect, options)),
    runPromiseExit: (effect, options) => slot.current.track(slot.current.runtime.runPromiseExit(effect, options)),
    runFork: (effect, options) => slot.current.runtime.runFork(effect, options),
    runCallback: (effect, options) => slot.current.runtime.runCallback(effect, options),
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
  const isReusable = process.env.NODE_ENV === "production" && !slot.current.isDisposed
  if (!isReusable) slot.current = new Generation(layer, slot.current)
  return handleOf(slot)
}
