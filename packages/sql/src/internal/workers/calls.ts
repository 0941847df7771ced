/** Calls the functions of an object, in this thread or in another one. */
import * as Effect from "effect/Effect"
import { callByName } from "./callByName.ts"

/** The names of the functions of `A`. */
export type NameIn<A> = { [K in keyof A]: A[K] extends (...args: never) => unknown ? K : never }[keyof A] & string

type Args<F> = F extends (...args: infer A) => unknown ? A : never
type Result<F> = F extends (...args: never) => infer R ? Awaited<R> : never

/** Calls a function of an `A` by its name. What it throws is a defect. */
export type Call<A> = <Name extends NameIn<A>>(name: Name, ...args: Args<A[Name]>) => Effect.Effect<Result<A[Name]>>

/** Calls the functions in this thread. */
export const here = <A extends object>(target: A): Call<A> => (name, ...args) =>
  Effect.suspend(() => {
    const answer = callByName(target, name, args)
    return answer instanceof Promise ? Effect.promise(() => answer) : Effect.succeed(answer)
  })
