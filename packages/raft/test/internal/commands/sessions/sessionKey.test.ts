import { assert, it } from "@effect/vitest"
import { Clock, Effect, Random } from "effect"
import { TestClock } from "effect/testing"
import { nodeKeyPrefix } from "../../../../src/internal/commands/forwarding/sessions.ts"
import * as SessionKey from "../../../../src/internal/commands/sessions/sessionKey.ts"
import * as UniqueIds from "../../../../src/internal/primitives/uniqueIds.ts"

it.effect("session keys differ even if all processes have the same random seed", () =>
  Effect.gen(function*() {
    const generate = (owner: string) =>
      Random.withSeed(Effect.map(UniqueIds.makeGenerator(owner), (next) => [next(), next()]), "2026")
    const keys = [...yield* generate("n1"), ...yield* generate("n2")]
    yield* TestClock.adjust(1)
    keys.push(...yield* generate("n1"))
    assert.strictEqual(new Set(keys.map(SessionKey.toHex)).size, 6)
    for (const key of keys) assert.deepStrictEqual(SessionKey.fromHex(SessionKey.toHex(key)), key)
  }))

it.effect("disk IDs and cluster IDs differ even with the same random seed", () =>
  Effect.gen(function*() {
    const generate = (owner: string) => Random.withSeed(UniqueIds.generateNumber(owner, 2), "2026")
    const numbers = [yield* generate("n1"), yield* generate("n1"), yield* generate("n2")]
    assert.strictEqual(new Set(numbers).size, 3)
    assert.isTrue(numbers.every((number) => Number.isSafeInteger(number) && number >= 2))
  }))

it.effect("generated IDs are reproducible from the seed", () =>
  Effect.gen(function*() {
    const run = Effect.gen(function*() {
      const now = 7n
      const clock: Clock.Clock = {
        ...yield* Clock.Clock,
        currentTimeMillisUnsafe: () => Number(now),
        monotonicTimeNanosUnsafe: () => now
      }
      const both = Effect.all([UniqueIds.generateNumber("n1"), UniqueIds.generateNumber("n1")])
      return yield* Random.withSeed(Effect.provideService(both, Clock.Clock, clock), "2026")
    })
    assert.deepStrictEqual(yield* run, yield* run)
  }))

it.effect("no client key has the node prefix, for which members cache no replies", () =>
  Effect.gen(function*() {
    const generate = yield* SessionKey.clientKeyGenerator
    const first = new Set(Array.from({ length: 5000 }, () => generate()[0]))
    assert.isFalse(first.has(nodeKeyPrefix))
    assert.strictEqual(first.size, 255)
  }))

it.effect("two clients get different IDs even with the same start time and random seed", () =>
  Effect.gen(function*() {
    const generate = Random.withSeed(SessionKey.generateClientId, "2026")
    assert.notStrictEqual(yield* generate, yield* generate)
  }))
