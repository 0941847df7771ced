import { assert, it } from "@effect/vitest"
import { Clock, Effect, Random } from "effect"
import { TestClock } from "effect/testing"
import * as SessionKey from "../src/internal/commands/sessions/sessionKey.ts"
import { nodeKeyPrefix } from "../src/internal/commands/sessions/sessions.ts"
import * as UniqueIds from "../src/internal/primitives/uniqueIds.ts"

it.effect("the keys of sessions differ, although all programs draw the same random numbers", () =>
  Effect.gen(function*() {
    const draw = (who: string) => Random.withSeed(Effect.map(UniqueIds.makeGenerator(who), (next) => [next(), next()]), "2026")
    const keys = [...yield* draw("n1"), ...yield* draw("n2")]
    yield* TestClock.adjust(1)
    keys.push(...yield* draw("n1"))
    assert.strictEqual(new Set(keys.map(SessionKey.toHex)).size, 6)
    for (const key of keys) assert.deepStrictEqual(SessionKey.fromHex(SessionKey.toHex(key)), key)
  }))

it.effect("no disk and no cluster has the number of another one, although all draw the same random numbers", () =>
  Effect.gen(function*() {
    const draw = (who: string) => Random.withSeed(UniqueIds.generateNumber(who, 2), "2026")
    const numbers = [yield* draw("n1"), yield* draw("n1"), yield* draw("n2")]
    assert.strictEqual(new Set(numbers).size, 3)
    assert.isTrue(numbers.every((number) => Number.isSafeInteger(number) && number >= 2))
  }))

it.effect("a run can be repeated from its seed, with all that was drawn", () =>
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

it.effect("no client has a key of a node, for which members keep no replies", () =>
  Effect.gen(function*() {
    const draw = yield* SessionKey.clientKeyGenerator
    const first = new Set(Array.from({ length: 5000 }, () => draw()[0]))
    assert.isFalse(first.has(nodeKeyPrefix))
    assert.strictEqual(first.size, 255)
  }))

it.effect("two clients have different names, although they begin together and draw the same random numbers", () =>
  Effect.gen(function*() {
    const draw = Random.withSeed(SessionKey.generateClientId, "2026")
    assert.notStrictEqual(yield* draw, yield* draw)
  }))
