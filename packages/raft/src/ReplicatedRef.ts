/**
 * A value that all nodes share, with the functions of Effect's `Ref` and `SynchronizedRef`.
 *
 * Your functions run on the node or client that calls, so they may use clocks, random values and services. They may run
 * again if another caller has changed the value meanwhile. Then the caller waits for its turn, and the others wait for
 * it. So a function usually runs once, and twice at most unless others use `set`.
 *
 * A failed call tells whether the value was changed. It was not with `NotLeader` and `Busy`. With `Unknown` and `Fatal`
 * it may have been. The function then does not run again.
 *
 * Each change writes the whole value to the log of each node. For large states, or parts that change independently,
 * write a service with `Replicated.Service`.
 *
 * @since 0.1.0
 */
import * as Effect from "effect/Effect"
import { dual } from "effect/Function"
import type * as Schema from "effect/Schema"
import type * as Stream from "effect/Stream"
import * as RefService from "./internal/coordination/refService.ts"
import type { RequestError } from "./Replicated.ts"

/**
 * A ref, as `yield* Settings` gives it.
 *
 * @category models
 * @since 0.1.0
 */
export type ReplicatedRef<A> = RefService.Ref<A>

/**
 * The class of a ref: the key by which programs find it, and the layer of its nodes.
 *
 * @category models
 * @since 0.1.0
 */
export type RefClass<Self, Id extends string, A> = RefService.RefClass<Self, Id, A>

/**
 * Declares a ref with the schema of its value and the value that it has at first.
 *
 * `layer` runs it on a node, alone or beside other services with `Replicated.node`. Programs outside of the cluster use
 * `Replicated.client([Settings], …)`.
 *
 * **Example** (Settings that all nodes share)
 *
 * ```ts
 * class Settings extends ReplicatedRef.Service<Settings>()("app/Settings", {
 *   schema: Schema.Struct({ isOpen: Schema.Boolean }),
 *   initial: { isOpen: false }
 * }) {}
 *
 * const open = Effect.flatMap(Settings, ReplicatedRef.set({ isOpen: true }))
 * ```
 *
 * **Gotchas**
 *
 * - The name belongs to the data. Keep it for ever, and give no other ref the same.
 * - The log holds earlier values. So a later release may add optional fields, as with the payload of a command.
 * - A function that changes the same ref within `updateEffect` or `modifyEffect` may wait for itself.
 *
 * @category constructors
 * @since 0.1.0
 */
export const Service: <Self>() => <const Id extends string, A>(
  id: Id,
  options: { readonly schema: Schema.Codec<A, unknown>; readonly initial: NoInfer<A> }
) => RefClass<Self, Id, A> = RefService.Service

/**
 * Reads the value. It has every change that was finished before.
 *
 * @category getters
 * @since 0.1.0
 */
export const get = <A>(self: ReplicatedRef<A>): Effect.Effect<A, RequestError> => self.Get()

/**
 * The value now, and again after each change. A slow consumer may miss values in between, but always gets the last one.
 *
 * @category getters
 * @since 0.1.0
 */
export const changes = <A>(self: ReplicatedRef<A>): Stream.Stream<A, RequestError> => RefService.changes(self)

/**
 * Replaces the value, whatever it was. It waits for nobody's turn.
 *
 * @category mutations
 * @since 0.1.0
 */
export const set: {
  <A>(value: A): (self: ReplicatedRef<A>) => Effect.Effect<void, RequestError>
  <A>(self: ReplicatedRef<A>, value: A): Effect.Effect<void, RequestError>
} = dual(2, <A>(self: ReplicatedRef<A>, value: A): Effect.Effect<void, RequestError> => RefService.set(self, value))

/**
 * Computes a reply and a new value from the value, by an effect. If the effect fails, nothing changes. If it returns
 * the value that it was given, nothing is written.
 *
 * @category mutations
 * @since 0.1.0
 */
export const modifyEffect: {
  <A, B, E, R>(
    f: (value: A) => Effect.Effect<readonly [reply: B, value: A], E, R>
  ): (self: ReplicatedRef<A>) => Effect.Effect<B, E | RequestError, R>
  <A, B, E, R>(
    self: ReplicatedRef<A>,
    f: (value: A) => Effect.Effect<readonly [reply: B, value: A], E, R>
  ): Effect.Effect<B, E | RequestError, R>
} = dual(2, RefService.modify)

/**
 * Computes a reply and a new value from the value.
 *
 * @category mutations
 * @since 0.1.0
 */
export const modify: {
  <A, B>(
    f: (value: A) => readonly [reply: B, value: A]
  ): (self: ReplicatedRef<A>) => Effect.Effect<B, RequestError>
  <A, B>(self: ReplicatedRef<A>, f: (value: A) => readonly [reply: B, value: A]): Effect.Effect<B, RequestError>
} = dual(
  2,
  <A, B>(self: ReplicatedRef<A>, f: (value: A) => readonly [reply: B, value: A]): Effect.Effect<B, RequestError> =>
    RefService.modify(self, (value) => Effect.sync(() => f(value)))
)

/**
 * Computes a new value from the value.
 *
 * @category mutations
 * @since 0.1.0
 */
export const update: {
  <A>(f: (value: A) => A): (self: ReplicatedRef<A>) => Effect.Effect<void, RequestError>
  <A>(self: ReplicatedRef<A>, f: (value: A) => A): Effect.Effect<void, RequestError>
} = dual(
  2,
  <A>(self: ReplicatedRef<A>, f: (value: A) => A): Effect.Effect<void, RequestError> =>
    modify(self, (value) => {
      const next = f(value)
      return [undefined, next]
    })
)

/**
 * Computes a new value from the value by an effect. If the effect fails, nothing changes.
 *
 * @category mutations
 * @since 0.1.0
 */
export const updateEffect: {
  <A, E, R>(
    f: (value: A) => Effect.Effect<A, E, R>
  ): (self: ReplicatedRef<A>) => Effect.Effect<void, E | RequestError, R>
  <A, E, R>(self: ReplicatedRef<A>, f: (value: A) => Effect.Effect<A, E, R>): Effect.Effect<void, E | RequestError, R>
} = dual(
  2,
  <A, E, R>(
    self: ReplicatedRef<A>,
    f: (value: A) => Effect.Effect<A, E, R>
  ): Effect.Effect<void, E | RequestError, R> =>
    modifyEffect(self, (value) => Effect.map(f(value), (next) => [undefined, next]))
)

/**
 * Changes the value as `update` does, and returns the new one.
 *
 * @category mutations
 * @since 0.1.0
 */
export const updateAndGet: {
  <A>(f: (value: A) => A): (self: ReplicatedRef<A>) => Effect.Effect<A, RequestError>
  <A>(self: ReplicatedRef<A>, f: (value: A) => A): Effect.Effect<A, RequestError>
} = dual(
  2,
  <A>(self: ReplicatedRef<A>, f: (value: A) => A): Effect.Effect<A, RequestError> =>
    modify(self, (value) => {
      const next = f(value)
      return [next, next]
    })
)

/**
 * Changes the value as `updateEffect` does, and returns the new one.
 *
 * @category mutations
 * @since 0.1.0
 */
export const updateAndGetEffect: {
  <A, E, R>(f: (value: A) => Effect.Effect<A, E, R>): (self: ReplicatedRef<A>) => Effect.Effect<A, E | RequestError, R>
  <A, E, R>(self: ReplicatedRef<A>, f: (value: A) => Effect.Effect<A, E, R>): Effect.Effect<A, E | RequestError, R>
} = dual(
  2,
  <A, E, R>(self: ReplicatedRef<A>, f: (value: A) => Effect.Effect<A, E, R>): Effect.Effect<A, E | RequestError, R> =>
    modifyEffect(self, (value) => Effect.map(f(value), (next) => [next, next]))
)

/**
 * Changes the value as `update` does, and returns the one before.
 *
 * @category mutations
 * @since 0.1.0
 */
export const getAndUpdate: {
  <A>(f: (value: A) => A): (self: ReplicatedRef<A>) => Effect.Effect<A, RequestError>
  <A>(self: ReplicatedRef<A>, f: (value: A) => A): Effect.Effect<A, RequestError>
} = dual(
  2,
  <A>(self: ReplicatedRef<A>, f: (value: A) => A): Effect.Effect<A, RequestError> =>
    modify(self, (value) => {
      const next = f(value)
      return [value, next]
    })
)

/**
 * Changes the value as `updateEffect` does, and returns the one before.
 *
 * @category mutations
 * @since 0.1.0
 */
export const getAndUpdateEffect: {
  <A, E, R>(f: (value: A) => Effect.Effect<A, E, R>): (self: ReplicatedRef<A>) => Effect.Effect<A, E | RequestError, R>
  <A, E, R>(self: ReplicatedRef<A>, f: (value: A) => Effect.Effect<A, E, R>): Effect.Effect<A, E | RequestError, R>
} = dual(
  2,
  <A, E, R>(self: ReplicatedRef<A>, f: (value: A) => Effect.Effect<A, E, R>): Effect.Effect<A, E | RequestError, R> =>
    modifyEffect(self, (value) => Effect.map(f(value), (next) => [value, next]))
)

/**
 * Replaces the value, and returns the one before.
 *
 * @category mutations
 * @since 0.1.0
 */
export const getAndSet: {
  <A>(value: A): (self: ReplicatedRef<A>) => Effect.Effect<A, RequestError>
  <A>(self: ReplicatedRef<A>, value: A): Effect.Effect<A, RequestError>
} = dual(
  2,
  <A>(self: ReplicatedRef<A>, value: A): Effect.Effect<A, RequestError> => getAndUpdate(self, () => value)
)
