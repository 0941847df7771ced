/** Declares the cases of the conformance suites for Effect's stores. */
import { describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import * as RunningClock from "../../RunningClock.ts"

type Case<R> = readonly [title: string, check: Effect.Effect<void, unknown, R>]

/** Returns a constructor of cases that start with the result of `setUp`. */
export const caseWith =
  <A, R>(setUp: Effect.Effect<A, never, R>) =>
  (title: string, body: (subject: A) => Effect.fn.Return<void, unknown, R>): Case<R> => [
    title,
    Effect.flatMap(setUp, Effect.fnUntraced(body))
  ]

/** Declares the cases in Vitest. Each test builds `layer` again. */
export const storeSuite = <R, E>(name: string, layer: Layer.Layer<R, E>, cases: ReadonlyArray<Case<R>>): void => {
  describe(`${name}`, () => {
    for (const [title, check] of cases) it.effect(title, () => Effect.provide(check, [layer, RunningClock.layer]))
  })
}
