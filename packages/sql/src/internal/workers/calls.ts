/** Typed method calls by name, in this thread or in a worker. */
import * as Effect from "effect/Effect"
import { callByName } from "./callByName.ts"

/** The method names of `A`. */
export type NameIn<A> = { [K in keyof A]: A[K] extends (...args: never) => unknown ? K : never }[keyof A] & string

export type Args<F> = F extends (...args: infer A) => unknown ? A : never
type Result<F> = F extends (...args: never) => infer R ? Awaited<R> : never

/** Calls a method of `A` by name. Exceptions become defects. */
export type Call<A, E = never> = <Name extends NameIn<A>>(
  name: Name,
  ...args: Args<A[Name]>
) => Effect.Effect<Result<A[Name]>, E>

/** A `Call` that runs in the current thread. */
export const inThread = <A extends object>(target: A): Call<A> => (name, ...args) =>
  Effect.suspend(() => {
    const result = callByName(target, name, args)
    return result instanceof Promise ? Effect.promise(() => result) : Effect.succeed(result)
  })
