/** Declares a test that can skip itself. Vitest's `skip` throws, and `it.live` would log that exception as an error. */
import { it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"

/** Ends the test as skipped, because the implementation lacks an optional feature. */
export type Skip = (reason: string) => never

export const skippableTest = <E>(title: string, body: (skip: Skip) => Effect.Effect<void, E, Scope.Scope>): void =>
  it(`${title}`, ({ onTestFinished, signal, skip }) => {
    const result = Effect.runPromise(Effect.scoped(body(skip)), { signal })
    // After a timeout, the finalizers must finish before the next test starts.
    onTestFinished(() => result.catch(() => undefined))
    return result
  })
