/**
 * Runs background work outside every `AsyncLocalStorage`, where applications keep a request's tenant or user.
 *
 * Effect restores a fiber's asynchronous context whenever the fiber resumes. A worker therefore never gets the context
 * of the request that wakes it, but it would keep that of the request that has started it.
 */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"

interface Resource {
  readonly runInAsyncScope: <A>(run: () => A) => A
  readonly emitDestroy: () => unknown
}

declare const process: undefined | {
  readonly getBuiltinModule?: (
    name: "node:async_hooks"
  ) => { AsyncResource: new (type: string) => Resource } | undefined
}

const makeRunner = (): Resource["runInAsyncScope"] => {
  const hooks = typeof process === "object" ? process.getBuiltinModule?.("node:async_hooks") : undefined
  if (hooks === undefined) return (run) => run()
  const capture = () => new hooks.AsyncResource("effect-raft/Work")
  const empty = capture()
  // A server that loads its routes on demand evaluates this module inside a request. Node has no public way to leave
  // all storages, but it keeps what it has captured under these symbols.
  for (const key of Object.getOwnPropertySymbols(empty)) {
    if (/context|store/i.test(key.description ?? "")) Reflect.deleteProperty(empty, key)
  }
  return (run) => {
    // Each run gets its own resource, because `enterWith` writes to the current resource on Node 22.
    const own = empty.runInAsyncScope(capture)
    const result = own.runInAsyncScope(run)
    own.emitDestroy()
    return result
  }
}

const runInEmptyContext = makeRunner()

/** Starts a fiber with the caller's services, and an empty asynchronous context. The caller must end the fiber. */
export const forkInEmptyContext = <A, E, R>(work: Effect.Effect<A, E, R>): Effect.Effect<Fiber.Fiber<A, E>, never, R> =>
  Effect.map(Effect.context<R>(), (services) => runInEmptyContext(() => Effect.runForkWith(services)(work)))

/**
 * Runs an effect outside every `AsyncLocalStorage`.
 *
 * @since 0.9.0
 */
export const inEmptyContext = <A, E, R>(work: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.acquireUseRelease(forkInEmptyContext(work), Fiber.join, Fiber.interrupt)
