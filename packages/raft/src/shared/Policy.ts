/** The forms of the `allows` option. They are checked at run time, because Node runs a program without a type check. */
import * as Effect from "effect/Effect"

const isPolicy = (value: unknown): boolean => Array.isArray(value) || typeof value === "function"

/** Returns a list or a predicate unchanged. Anything else, such as the lookup of an unknown role, allows nothing. */
export const orNothing = <Policy>(policy: Policy | undefined): Policy | ReadonlyArray<never> =>
  policy !== undefined && isPolicy(policy) ? policy : []

/** Throws unless a route's options have a policy, or an effect that returns one. `example` is a list of names. */
export const check = (route: string, options: { readonly allows?: unknown } | undefined, example: string): void => {
  if (isPolicy(options?.allows) || Effect.isEffect(options?.allows)) return
  throw new TypeError(`${route} needs \`allows\`: list what clients may use, as in { allows: ${example} }`)
}
