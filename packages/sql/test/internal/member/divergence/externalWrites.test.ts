import { assert, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import { TestClock } from "effect/testing"
import { ExternalWrites } from "../../../../src/internal/member/divergence/externalWrites.ts"

it.effect("a comparison of all rows confirms later snapshots, but not earlier snapshots", () =>
  Effect.gen(function*() {
    const writes = new ExternalWrites(() => 7)
    const confirmed = () => [6, 7].filter((index) => writes.whyUnconfirmed(index) === undefined)
    const options = { awaitAgreement: Effect.succeed(true), format: { version: 2, ensure: Effect.void } } as const
    assert.deepStrictEqual(confirmed(), [6, 7])
    writes.onDetected()
    assert.deepStrictEqual(confirmed(), [])
    yield* Effect.forkChild(writes.run(Effect.void, options), { startImmediately: true })
    yield* TestClock.adjust(100)
    assert.deepStrictEqual(confirmed(), [7])
  }).pipe(Effect.provide(Logger.layer([]))))
