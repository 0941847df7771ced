/**
 * A test suite for implementations of Effect Cluster's `MessageStorage`.
 *
 * It takes a layer, so that Effect's own storage in memory can be tried beside yours. Time is virtual and passes by
 * itself: see `RunningClock`.
 *
 * ```ts
 * MessageStorageTest.suite("MyStorage", MyStorage.layer)
 * ```
 *
 * @since 0.1.0
 */
import { describe, it } from "@effect/vitest"
import type { MessageStorage } from "effect/cluster/MessageStorage"
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import { deliveryCases } from "./internal/suites/messageStorage/delivery.ts"
import { removalCases } from "./internal/suites/messageStorage/removal.ts"
import { replyCases } from "./internal/suites/messageStorage/replies.ts"
import * as RunningClock from "./RunningClock.ts"

/** A promise, and the effect that dies if the storage breaks it. */
type Case = readonly [sentence: string, check: Effect.Effect<void, unknown, MessageStorage>]

/**
 * Returns the tests without declaring them, for test runners other than Vitest: each is a promise, and an effect that
 * dies if the storage breaks it.
 *
 * @category testing
 * @since 0.1.0
 */
export const cases: ReadonlyArray<Case> = [...deliveryCases, ...replyCases, ...removalCases]

/**
 * Declares the tests in Vitest, under `name`. Each gets a storage of its own.
 *
 * @category testing
 * @since 0.1.0
 */
export const suite = <E>(name: string, layer: Layer.Layer<MessageStorage, E>): void => {
  describe(`${name} as MessageStorage`, () => {
    for (const [sentence, check] of cases) {
      it.effect(sentence, () => Effect.provide(check, [layer, RunningClock.layer]))
    }
  })
}
