/** A loss that older versions accept is still accepted, but is logged. */
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Replicated } from "effect-raft"
import * as Logs from "../../../../../../test/fixtures/Logs.ts"
import * as Codecs from "../../../../src/internal/service/format/codecs.ts"

type Codec = Schema.Codec<unknown, unknown>

const logOf = <E, R>(effect: Effect.Effect<unknown, E, R>) => {
  const lines: Array<string> = []
  return Effect.as(Effect.provide(effect, Logs.into(lines)), lines)
}

const machineOf = (state: Codec, initial: unknown) =>
  Replicated.Service()("app/Cell", { state, commands: {}, queries: {} }).toLayer(initial, {}).machine

class Base extends Schema.Class<Base>("Base")({ a: Schema.Int }) {}
class Extended extends Base.extend<Extended>("Extended")({ b: Schema.Int }) {}

it.effect("warns about a subclass field or a record key that an initial state loses", () =>
  Effect.gen(function*() {
    const Keyed = Schema.Record(Schema.TemplateLiteral(["k", Schema.Int]), Schema.Int)
    assert.include(String(yield* logOf(machineOf(Base, new Extended({ a: 1, b: 2 })))), "would lose the field b")
    assert.include(String(yield* logOf(machineOf(Keyed, { "k1.5": 1 }))), "would lose k1.5")
    assert.isEmpty(yield* logOf(machineOf(Base, new Base({ a: 1 }))))
  }))

it.effect("warns about an initial state that is rejected until normalization is enabled", () =>
  Effect.gen(function*() {
    class Failed extends Schema.TaggedError<Failed>()("Failed", { message: Schema.optional(Schema.String) }) {}
    const state = Schema.Struct({ all: Schema.Array(Schema.Int), last: Failed })
    assert.include(String(yield* logOf(machineOf(state, { all: [], last: new Failed({}) }))), "without normalization")
  }))

it("fingerprints schemas that all refer to each other, in bounded time and space", () => {
  const fingerprintOf = (prefix: string) => {
    const fieldOf = (_: unknown, index: number) =>
      [prefix + index, Schema.optionalKey(Schema.suspend((): Codec => all[index] ?? Schema.Null))] as const
    const structOf = () => Schema.Struct(Object.fromEntries(Array.from({ length: 10 }, fieldOf)))
    const all: ReadonlyArray<Codec> = Array.from({ length: 10 }, structOf)
    return Codecs.make({ state: structOf(), commands: {} }).stateFingerprint
  }
  const fingerprint = fingerprintOf("a")
  assert.isBelow(fingerprint.length, 100_000)
  assert.strictEqual(fingerprintOf("a"), fingerprint)
  assert.notStrictEqual(fingerprintOf("b"), fingerprint)
})
