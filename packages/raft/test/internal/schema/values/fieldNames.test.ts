import { assert, describe, it } from "@effect/vitest"
import { BigDecimal, Chunk, Effect, Equal, HashMap, HashSet, Option, Redacted, Schema, Scope } from "effect"
import { isTooDeep } from "../../../../src/internal/schema/values/depthLimit.ts"
import { effectFieldsOf, valuesOf } from "../../../../src/internal/schema/values/fieldNames.ts"
import { machineOf } from "../../../fixtures/DeclaredStates.ts"
import { samples } from "../../../fixtures/EffectValues.ts"

type Codec = Schema.Codec<unknown, unknown>

/** Gives each of Effect's values in a state an enumerable cache that refers to itself, until the scope closes. */
const fillCaches = (state: unknown) =>
  Effect.acquireRelease(
    Effect.sync(() => {
      const parts = new Set([state])
      for (const part of parts) {
        if (typeof part !== "object" || part === null) continue
        for (const child of Redacted.isRedacted(part) ? [Redacted.value(part)] : Object.values(part)) parts.add(child)
      }
      return [...parts].filter(Equal.isEqual).map((value) => Object.assign(value, { cache: { n: 1, value } }))
    }),
    (values) => Effect.sync(() => values.forEach((value) => Reflect.deleteProperty(value, "cache")))
  )

const Tags = Schema.HashSet(Schema.String)

/** Each of these is checked or hashed by another path. */
const placements: Record<string, (type: Codec) => Codec> = {
  "a struct": (type) => Schema.Struct({ held: type }),
  "a recursive schema": (type) =>
    Schema.suspend(() => Schema.Struct({ held: type, note: Schema.optionalKey(Schema.Json) })),
  "a union with a hash set": (type) => Schema.Union([Schema.Struct({ tags: Tags }), Schema.Struct({ held: type })]),
  "an ambiguous union": (type) =>
    Schema.Union([Schema.Struct({ held: type, extra: Schema.Int }), Schema.Struct({ held: type })])
}

describe("a cache that a query leaves on one of Effect's values", () => {
  /** Stores a value, and then moves it to another field. */
  const move = Effect.fnUntraced(
    function*(Box: Codec, held: object, query: (state: unknown) => Effect.Effect<unknown>) {
      const Boxes = Schema.Array(Box)
      const machine = yield* machineOf(Schema.Struct({ open: Boxes, closed: Boxes }), { open: [], closed: [] })
      const stored = yield* machine.run(() => ({ open: [{ held }], closed: [] }))
      yield* query(yield* machine.current)
      const before = machine.hash()
      const moved = yield* machine.run(({ open }) => ({ open: [], closed: open }))
      return { replies: [stored, moved], hashes: [before, machine.hash()], snapshot: yield* machine.snapshot }
    }
  )

  it.effect.each(samples)(
    "changes no verdict, hash or snapshot: %s",
    ([, type, make]) =>
      Effect.forEach(
        Object.entries(placements),
        ([where, place]) =>
          Effect.scopedWith(Effect.fnUntraced(function*(scope) {
            const expected = yield* move(place(type), make(), () => Effect.void)
            const actual = yield* move(place(type), make(), (state) => Scope.provide(fillCaches(state), scope))
            assert.deepStrictEqual(expected.replies, [undefined, undefined], where)
            assert.deepStrictEqual(actual, expected, where)
          }))
      )
  )

  it.effect("is not copied to a value with other content", () =>
    Effect.gen(function*() {
      const Rows = Schema.OptionFromNullOr(Schema.HashMap(Schema.String, Schema.Int))
      const machine = yield* machineOf(Schema.Struct({ rows: Rows, tags: Tags }), {
        rows: Option.some(HashMap.make(["a", 1])),
        tags: HashSet.empty()
      })
      const next = { rows: Option.map((yield* machine.current).rows, HashMap.set("b", 2)), tags: HashSet.make("a") }
      yield* fillCaches(next)
      assert.isUndefined(yield* machine.run(() => next))

      for (const value of Object.values(yield* machine.current)) assert.notProperty(value, "cache")
    }))
})

describe("the fields of one of Effect's values", () => {
  it.each(samples.filter(([, , make]) => effectFieldsOf(make()) !== undefined))(
    "hold the objects that a new value enumerates, so that its depth is unchanged: %s",
    (_, __, make) => {
      const value = make()
      const objectsIn = (values: ReadonlyArray<unknown>) => values.filter((part) => typeof part === "object")
      assert.sameMembers(objectsIn(valuesOf(value)), objectsIn(Object.values(value)))
    }
  )

  it("are not confused with plain data that has Effect's type IDs", () => {
    assert.deepStrictEqual(valuesOf({ "~effect/BigDecimal": 1, other: 2 }), [1, 2])
  })
})

describe("the depth test of old entries", () => {
  it("still rejects a chunk, and a decimal with the cache of Effect 4.2.0", () => {
    const decimal = BigDecimal.make(1n, 0)
    assert.isFalse(isTooDeep(decimal, true))
    Object.assign(decimal, { normalized: decimal })

    assert.deepStrictEqual([decimal, Chunk.of(1)].map((value) => isTooDeep(value, true)), [true, true])
    assert.deepStrictEqual([decimal, Chunk.of(1)].map((value) => isTooDeep(value)), [false, false])
  })
})
