/** Tests that states round-trip through a snapshot, and that commands and definitions are rejected otherwise. */
import { assert, describe, it } from "@effect/vitest"
import { DateTime, Duration, Effect, HashMap, Option, Schema, Stream } from "effect"
import * as Replicated from "effect-raft/Replicated"
import { CommandFailed } from "effect-raft/StateMachine"

/** A service with this state, and a command that stores `value` in it. */
const serviceOf = (state: Schema.Codec<unknown, unknown>, first: unknown, value: unknown) => {
  const definition = {
    state,
    commands: { Put: Replicated.command({ payload: {}, success: Schema.Boolean }) },
    queries: { Get: Replicated.query({ success: Schema.Unknown }) }
  }
  const Service = Replicated.Service()("test/Fidelity", definition)
  const { machine } = Service.toLayer(first, { Put: () => [value, true], Get: (now: unknown) => now })
  return { machine, put: Service.encodeCommand("Put", {}) }
}

const get = { tag: "Get", payload: {} }

/** Asserts that the state after the command round-trips. Returns that state, or the reason why the command failed. */
const roundTrip = Effect.fnUntraced(function*(state: Schema.Codec<unknown, unknown>, first: unknown, value: unknown) {
  const { machine, put } = serviceOf(state, first, value)
  const [before, after] = [yield* machine, yield* machine]
  const [reply] = yield* before.apply([{ position: { term: 1, index: 1 }, payload: put }])
  const chunks = yield* Stream.runCollect(yield* before.snapshot)
  yield* after.restore(Stream.fromIterable(chunks))
  const [original, restored] = [yield* before.read(get, 1), yield* after.read(get, 1)]
  assert.deepStrictEqual(restored, original)
  return reply instanceof CommandFailed ? String(reply.defect) : original
})

const Struct = Schema.Struct({ a: Schema.optionalKey(Schema.Any), n: Schema.optionalKey(Schema.Int) })

const Point = Schema.Struct({ x: Schema.Int })
const Named = Schema.Struct({ x: Schema.Int, name: Schema.String })
class Circle extends Schema.Class<Circle>("Circle")({ radius: Schema.Int }) {}
class Ring extends Schema.Class<Ring>("Ring")({ radius: Schema.Int, hole: Schema.Int }) {}

const accepted: ReadonlyArray<readonly [string, Schema.Codec<unknown, unknown>, unknown]> = [
  ["-0", Schema.Number, -0],
  ["-0 in an array", Schema.Struct({ n: Schema.Array(Schema.Int) }), { n: [1, -0] }],
  ["NaN and infinity", Schema.Array(Schema.Number), [Number.NaN, Number.NEGATIVE_INFINITY]],
  ["a fraction as an integer", Schema.Int, 0.5],
  ["a string that is too long", Schema.Struct({ text: Schema.String.check(Schema.isMaxLength(3)) }), { text: "four" }],
  ["undefined", Schema.Struct({ a: Schema.optional(Schema.String) }), { a: undefined }],
  ["null and a string", Schema.Array(Schema.Union([Schema.Null, Schema.String])), [null, "null"]],
  ["a date or a number", Schema.Union([Schema.Date, Schema.Int]), new Date(7)],
  ["bytes, a bigint, an option", Schema.Tuple([Schema.Uint8Array, Schema.BigInt, Schema.Option(Schema.Date)]), [
    new Uint8Array([1, 2]),
    2n ** 70n,
    Option.some(new Date(1))
  ]],
  ["times", Schema.Struct({ at: Schema.DateTimeUtc, for: Schema.Duration }), {
    at: DateTime.makeUnsafe(5),
    for: Duration.seconds(3)
  }],
  ["any JSON", Schema.Any, { a: [1, -0, null, { b: "c" }] }],
  ["a field that only the second struct of a union has", Schema.Array(Schema.Union([Point, Named])), [
    { x: 1 },
    { x: 1, name: "a" }
  ]],
  ["the second class of a union", Schema.Struct({ shape: Schema.Union([Circle, Ring]) }), {
    shape: new Ring({ radius: 2, hole: 1 })
  }]
]

const rejectedValues: ReadonlyArray<readonly [string, Schema.Codec<unknown, unknown>, unknown, RegExp]> = [
  ["NaN as an integer", Struct, { n: Number.NaN }, /n is NaN/],
  ["a date under Any", Struct, { a: { when: new Date(0) } }, /a\.when is a Date/],
  ["undefined under Any", Struct, { a: [{ b: undefined }] }, /a\[0\]\.b is undefined/],
  ["a function under Any", Struct, { a: () => 1 }, /a is a function/],
  ["a state of another type", Schema.Struct({ text: Schema.String }), { text: 5 }, /text/],
  ["an element of another type", Schema.HashMap(Schema.String, Schema.Int), HashMap.make(["a", "b"]), /snapshot/],
  ["another collection", Schema.HashMap(Schema.String, Schema.Int), new Map(), /not a HashMap/],
  [
    "NaN in a union with a string",
    Schema.Union([Schema.String, Schema.Number]),
    Number.NaN,
    /NaN would be restored as a string/
  ],
  ["no state at all", Schema.Struct({ all: Schema.Array(Schema.Int) }), undefined, /not a struct/]
]

const rejectedSchemas: ReadonlyArray<readonly [string, Schema.Codec<unknown, unknown>]> = [
  ["optional(NullOr(…))", Schema.optional(Schema.NullOr(Schema.Int))],
  ["a date or a string", Schema.Union([Schema.String, Schema.Date])],
  ["bytes or a string", Schema.Array(Schema.Union([Schema.String, Schema.Uint8Array]))],
  ["a bigint or a string", Schema.Option(Schema.Union([Schema.String, Schema.BigInt]))]
]

describe("a state", () => {
  it.effect.each(accepted)(
    "round-trips through a snapshot: %s",
    ([, schema, value]) => Effect.map(roundTrip(schema, value, value), (found) => assert.deepStrictEqual(found, value))
  )

  it.effect.each(accepted)("round-trips inside a map: %s", ([, schema, value]) => {
    const map = HashMap.make(["a", value])
    return Effect.map(
      roundTrip(Schema.HashMap(Schema.String, schema), HashMap.empty(), map),
      (found) => assert.isTrue(HashMap.isHashMap(found) && HashMap.size(found) === 1, String(found))
    )
  })

  it.effect.each(rejectedValues)(
    "fails its command if it does not round-trip: %s",
    ([, schema, value, pattern]) =>
      Effect.gen(function*() {
        const first = schema === Struct ? {} : firstOf(schema)

        assert.match(String(yield* roundTrip(schema, first, value)), pattern)
      })
  )

  it.each(rejectedSchemas)(
    "is rejected at definition time if two values have the same JSON: %s",
    (_, schema) => {
      const state = Schema.Struct({ count: Schema.Int, inner: Schema.Struct({ field: schema }) })

      assert.throws(() => serviceOf(state, {}, {}), /test\/Fidelity: .* in inner\.field, /)
    }
  )
})

/** A valid initial state for the schemas above. */
const firstOf = (schema: Schema.Codec<unknown, unknown>): unknown =>
  [{ text: "" }, { all: [] }, HashMap.empty(), ""].find((each) => Schema.is(schema)(each))
