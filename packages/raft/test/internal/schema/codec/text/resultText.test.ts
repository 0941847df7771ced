import { assert, describe, it } from "@effect/vitest"
import { BigDecimal, DateTime, Duration, Effect, HashMap, Option, Redacted, Schema, SchemaGetter } from "effect"
import { vi } from "vitest"
import * as PayloadEncoder from "../../../../../src/internal/schema/codec/payloads/payloadEncoder.ts"
import { JsonText, textOf } from "../../../../../src/internal/schema/codec/text/jsonText.ts"
import * as ResultText from "../../../../../src/internal/schema/codec/text/resultText.ts"
import { limits } from "../../../../../src/internal/schema/codec/text/rowTexts.ts"
import { Freezer } from "../../../../../src/internal/service/seal/freezer.ts"
import { collectGarbage } from "../../../../fixtures/collectGarbage.ts"

type Codec = Schema.Codec<unknown, unknown>

const sealed = <A>(value: A): A => {
  new Freezer().freeze(value)
  return value
}

const outcomeOf = (encode: (value: unknown) => unknown, value: unknown): string | undefined => {
  try {
    return textOf(encode(value))
  } catch (error) {
    return `throws ${String(error)}`
  }
}

/** `check` asserts that both encoders agree on a value, and returns whether the cached one has used a row. */
const encodersOf = (schema: Schema.Top) => {
  const codec = Schema.make<Codec>(schema.ast)
  const plain = PayloadEncoder.ofValue(codec).encode
  const cached = ResultText.encoder(codec, plain)
  const check = (value: unknown, label?: string): boolean => {
    const expected = outcomeOf(plain, value)
    for (let pass = 0; pass < 2; pass++) assert.strictEqual(outcomeOf(cached, value), expected, label)
    return expected?.startsWith("throws") !== true && cached(value) instanceof JsonText
  }
  return { cached, check }
}

/** The number of strings that `run` has added to the cache. */
const missesOf = (run: () => unknown): number => {
  const spy = vi.spyOn(WeakMap.prototype, "set")
  try {
    run()
    return spy.mock.calls.filter(([, text]) => typeof text === "string" && text.startsWith("{")).length
  } finally {
    spy.mockRestore()
  }
}

const at = DateTime.makeUnsafe(5)
class Post extends Schema.Class<Post>("Post")({ id: Schema.Int, at: Schema.DateTimeUtc }) {}
const postOf = (id: number) => new Post({ id, at }, { disableChecks: true })

describe("generated schemas and results", () => {
  interface Type {
    readonly schema: Codec
    readonly make: () => unknown
  }

  let seed = 1
  const below = (limit: number) => (seed = seed * 48_271 % 0x7fffffff) % limit
  const pick = <A>(items: ReadonlyArray<A>): A => items[below(items.length)]!
  const typeOf = (schema: Schema.Top, make: () => unknown): Type => ({
    schema: Schema.make<Codec>(schema.ast),
    make: () => below(120) === 0 ? pick([undefined, null, 1.5, "", {}, [], at]) : make()
  })
  const oneOf = (schema: Schema.Top, ...values: ReadonlyArray<unknown>) => typeOf(schema, () => pick(values))

  const common = [
    oneOf(Schema.String, "", "a\"\n", "\ud800é", "NaN"),
    oneOf(Schema.NonEmptyString, "a", "b"),
    oneOf(Schema.Int, 0, 7, -0),
    oneOf(Schema.NullOr(Schema.Number.check(Schema.isInt32())), 1, 2, 3, 4, null, 2 ** 31),
    oneOf(Schema.Number, 1.5, 1e21, Number.NaN, -Infinity),
    oneOf(Schema.Literals(["a", 1, true]), "a", 1, true),
    oneOf(Schema.DateTimeUtc, at, DateTime.makeUnsafe(-5), DateTime.makeUnsafe(8e15)),
    typeOf(Schema.Date, () => new Date(below(1e9)))
  ]
  const rare = [
    oneOf(Schema.BigInt, 1n),
    oneOf(Schema.NumberFromString, 2),
    oneOf(Schema.DateTimeUtcFromMillis, at),
    oneOf(Schema.DateTimeZoned, DateTime.makeZonedUnsafe(5, { timeZone: "Europe/Rome" })),
    oneOf(Schema.Duration, Duration.seconds(1)),
    oneOf(Schema.BigDecimal, BigDecimal.make(15n, 1)),
    oneOf(Schema.Uint8Array, Uint8Array.of(1)),
    oneOf(Schema.Redacted(Schema.String), Redacted.make("secret")),
    oneOf(Schema.Void, undefined),
    oneOf(Schema.Any, undefined, { b: 1 }, at),
    oneOf(Schema.Json, { b: [1] }),
    oneOf(Schema.Union([Schema.Date, Schema.String]), new Date(1), "a", "1970-01-01T00:00:00.001Z"),
    oneOf(Schema.Record(Schema.Int, Schema.String), { 7: "a" }, { "007": "b" }),
    oneOf(
      Schema.Union([Schema.Struct({ a: Schema.Int }), Schema.Struct({ a: Schema.Int, b: Schema.Int })]),
      { a: 1, b: 2 },
      { a: 1, b: 2, c: 3 }
    )
  ]

  const absent = Symbol()
  const orElse = (other: unknown, make: () => unknown) => () => below(3) === 0 ? other : make()
  const optionOf = ({ make }: Type) => orElse(Option.none(), () => Option.some(make()))
  const fieldOf = (type: Type): Type => {
    const { make, schema } = type
    return below(3) > 0 ? type : pick([
      () => typeOf(Schema.optionalKey(schema), orElse(absent, make)),
      () => typeOf(Schema.optional(schema), orElse(undefined, orElse(absent, make))),
      () => typeOf(Schema.optional(Schema.NullOr(schema)), orElse(undefined, orElse(null, make))),
      () => typeOf(Schema.OptionFromOptionalKey(schema), optionOf(type)),
      () => typeOf(schema.pipe(Schema.withDecodingDefaultTypeKey(Effect.succeed(make()))), make),
      () => typeOf(schema.pipe(Schema.withDecodingDefault(Effect.succeed(0), { encodingStrategy: "omit" })), make)
    ])()
  }

  const objectOf = (depth: number, tag?: string): Type => {
    const names = ["b", "a", below(12) === 0 ? pick(["1", "toJSON", "valueOf", "q\""]) : "c"].slice(below(3))
    const fields = names.map((name): readonly [string, Type] => [name, fieldOf(generate(depth - 1))])
    if (tag !== undefined) fields.push(["_tag", oneOf(Schema.Literal(tag), tag)])
    const struct = Schema.Struct(Object.fromEntries(fields.map(([name, { schema }]) => [name, schema])))
    const make = () => {
      const entries = fields.map(([name, type]) => [name, type.make()]).filter(([, value]) => value !== absent)
      if (below(8) === 0) entries.push(["undeclared", 1])
      return Object.fromEntries(below(2) === 0 ? entries : entries.toReversed())
    }
    if (below(2) === 0) return typeOf(struct, make)
    const Row = Schema.Class<object>(`Row${below(1e9)}`)(struct)
    return typeOf(Row, () => below(60) === 0 ? make() : Object.setPrototypeOf(make(), Row.prototype))
  }

  const generate = (depth: number): Type => {
    if (depth <= 0) return pick(below(8) === 0 ? rare : common)
    const kind = below(20)
    if (kind < 7) return objectOf(depth)
    if (kind < 9) {
      const members = [objectOf(depth, "A"), objectOf(depth, "B")]
      return typeOf(Schema.Union(members.map(({ schema }) => schema)), () => pick(members).make())
    }
    const part = generate(depth - 1)
    const { make, schema } = part
    const list = () => Array.from({ length: below(7) }, make)
    const key = pick(common)
    return pick([
      () => typeOf(Schema.Array(schema), list),
      () => typeOf(Schema.Array(schema), list),
      () => typeOf(Schema.NonEmptyArray(schema), list),
      () => typeOf(Schema.Array(schema).check(Schema.isMaxLength(4)), list),
      () => typeOf(Schema.Tuple([key.schema, schema]), () => [key.make(), make(), 1].slice(0, below(20) ? 2 : 3)),
      () => typeOf(Schema.NullOr(schema), orElse(null, make)),
      () => typeOf(Schema.UndefinedOr(schema), orElse(undefined, make)),
      () => typeOf(Schema.NullOr(schema).check(Schema.makeFilter(Array.isArray)), make),
      () => typeOf(Schema.Option(schema), optionOf(part)),
      () => typeOf(Schema.OptionFromNullOr(schema), optionOf(part)),
      () => typeOf(Schema.Record(Schema.String, schema), () => ({ z: make(), 1: make() })),
      () => typeOf(Schema.HashMap(Schema.String, schema), () => HashMap.make(["a", make()])),
      () => typeOf(Schema.suspend(() => schema), make)
    ])()
  }

  /** Seals some parts of a value, as when a query builds its result around stored rows. */
  const sealParts = (value: unknown): unknown => {
    if (below(2) === 0) return sealed(value)
    if (typeof value === "object" && value !== null) Object.values(value).forEach(sealParts)
    return value
  }

  it.each([1, 2, 3, 4])("give the plain encoder's text or error, with seed %i", (start) => {
    seed = start
    let withRows = 0
    for (let count = 0; count < 80; count++) {
      const { make, schema } = generate(1 + below(3))
      const { check } = encodersOf(schema)
      for (let sample = 0; sample < 10; sample++) withRows += Number(check(sealParts(make()), `schema ${count}`))
    }
    assert.isAbove(withRows, 60)
  })
})

describe("a stored row", () => {
  const pageOf = (row: Schema.Top) =>
    Schema.Struct({ entries: Schema.Array(Schema.Tuple([Schema.String, row])), next: Schema.Option(Schema.String) })
  const page = (row: unknown) => ({ entries: [["a", row]], next: Option.none() })

  interface Tree {
    readonly field: ReadonlyArray<Tree>
  }
  const Tree: Schema.Codec<Tree> = Schema.Struct({
    field: Schema.Array(Schema.suspend(() => Tree)),
    at: Schema.optionalKey(Schema.Date)
  })

  it.each<readonly [string, Schema.Top, unknown]>([
    ["a checked scalar", Schema.Int.check(Schema.isInt32()), 1],
    ["a date", Schema.Date, new Date(1)],
    ["a date as a number", Schema.DateTimeUtcFromMillis, at],
    ["a duration", Schema.Duration, Duration.seconds(1)],
    ["an Option", Schema.Option(Post), Option.some(postOf(1))],
    ["an encoded Option", Schema.OptionFromNullOr(Schema.String), Option.some("a")],
    ["a default", Schema.String.pipe(Schema.withDecodingDefaultTypeKey(Effect.succeed(""))), "a"],
    ["an optional class", Schema.optionalKey(Post), postOf(1)],
    ["a nullable field", Schema.optional(Schema.NullOr(Schema.String)), null],
    ["a record", Schema.Record(Schema.String, Post), { a: postOf(1) }],
    ["a tagged union", Schema.Union([Schema.TaggedStruct("A", {}), Schema.TaggedStruct("B", {})]), { _tag: "B" }],
    ["a recursive type", Schema.Array(Tree), [{ field: [{ field: [] }] }]]
  ])("with %s is encoded once, also for another result", (_, field, value) => {
    const Row = Schema.Struct({ field, at: Schema.DateTimeUtc })
    const row = sealed({ field: value, at })
    const [pages, lists] = [encodersOf(pageOf(Row)), encodersOf(Schema.Array(Schema.NullOr(Row)))]
    assert.strictEqual(missesOf(() => [pages.cached(page(row)), pages.cached(page(row))]), 1)
    assert.strictEqual(missesOf(() => lists.cached([null, row])), 0)
    assert.isTrue(pages.check(page(row)) && lists.check([null, row]))
  })

  it("is left to the plain encoder if it is plain JSON", () => {
    assert.isFalse(encodersOf(pageOf(Schema.Struct({ id: Schema.Int }))).check(page(sealed({ id: 1 }))))
  })

  it("has the text of each date, also of days that are 1,024 days apart", () => {
    const { check } = encodersOf(Schema.Struct({ dates: Schema.Array(Schema.Date) }))
    const steps = [1024 * 86_400_000, 126_701_150_399]
    const dates = steps.flatMap((step) => Array.from({ length: 2000 }, (_, at) => new Date(1 + at * step)))
    assert.isTrue(check(sealed({ dates: [...dates, new Date(Date.UTC(10_000) - 1)] })))
  })

  it("is rejected if it is not an instance of its class", () => {
    const { check } = encodersOf(Post)
    assert.deepStrictEqual([postOf(1), { id: 1, at }, postOf(2)].map((row) => check(sealed(row))), [true, false, true])
  })

  it("has a text for each schema", () => {
    const row = sealed(postOf(1))
    const schemas = [Post, Schema.Struct({ at: Schema.DateTimeUtc }), Schema.Struct({ id: Schema.NumberFromString })]
    for (const schema of schemas) assert.isTrue(encodersOf(Schema.Array(schema)).check([row]))
    assert.isFalse(
      encodersOf(Schema.Struct({ ...Post.fields, id: Schema.Int.check(Schema.isGreaterThan(1)) })).check(row)
    )
  })

  it("fails the checks of a class, and those of an encoded side", () => {
    assert.isFalse(encodersOf(Schema.Array(Post)).check([sealed(postOf(0.5))]))
    assert.isFalse(encodersOf(Schema.Struct({ id: Schema.Int, at: Schema.DateTimeUtc })).check(sealed({ id: 0.5, at })))
    for (const id of [Schema.NullOr(Schema.Int), Schema.Number.check(Schema.isInt32())]) {
      assert.isFalse(encodersOf(Schema.Struct({ id, at: Schema.DateTimeUtc })).check(sealed({ id: 0.5, at })))
    }
    assert.isFalse(encodersOf(Schema.Struct(Post.fields).check(Schema.isMaxProperties(1))).check(sealed({ id: 1, at })))
    const field = Schema.optionalKey(Schema.NonEmptyString).pipe(
      Schema.decodeTo(Schema.String, {
        decode: SchemaGetter.withDefault(Effect.succeed("a")),
        encode: SchemaGetter.passthrough()
      })
    )
    assert.isFalse(encodersOf(Schema.Struct({ field, at: Schema.DateTimeUtc })).check(sealed({ field: "", at })))
  })

  it("is reused inside a state that is too long to be cached", () => {
    const { cached, check } = encodersOf(Schema.Struct({ posts: Schema.Array(Post) }))
    const posts = Array.from({ length: limits.length / 16 }, (_, id) => postOf(id))
    assert.isTrue(check(sealed({ posts })))
    assert.strictEqual(missesOf(() => cached(sealed({ posts: [...posts, postOf(-1)] }))), 1)
    const small = sealed({ posts: [postOf(1)] })
    check(small)
    assert.strictEqual(missesOf(() => cached(sealed({ posts: [postOf(2)] }))), 1)
    assert.strictEqual(missesOf(() => cached(sealed({ posts: small.posts }))), 1)
  })

  it("is collected once it is replaced", async () => {
    const { cached } = encodersOf(Schema.Array(Post))
    const encodeOne = () => {
      const row = sealed(postOf(1))
      assert.instanceOf(cached([row]), JsonText)
      return new WeakRef(row)
    }
    const reference = encodeOne()
    await Effect.runPromise(Effect.yieldNow)
    collectGarbage()
    assert.isUndefined(reference.deref())
  })

  it("may be cyclic or deep", () => {
    const deep = Array.from({ length: 100 }).reduce<Tree>((tree) => ({ field: [tree] }), { field: [] })
    assert.isFalse(encodersOf(Schema.suspend(() => Tree)).check(sealed(deep)))
    const field: Array<Tree> = []
    field.push(Object.freeze({ field }))
    assert.throws(() => encodersOf(Tree).cached(Object.freeze(field)[0]))
  })
})

describe("a frozen object is encoded anew", () => {
  /** `make` returns a row, and a function that changes its JSON or makes it invalid. */
  const cases: Readonly<Record<string, () => readonly [Schema.Top, object, () => unknown]>> = {
    "with bytes": () => {
      const field = Uint8Array.of(1)
      return [Schema.Uint8Array, sealed({ field }), () => field[0]!++]
    },
    "with a Map": () => {
      const field = new Map<string, number>()
      return [Schema.ReadonlyMap(Schema.String, Schema.Int), Object.freeze({ field }), () => field.set("a", 1)]
    },
    "with a mutable Date": () => {
      const field = Object.freeze(new Date(1))
      return [Schema.Date, Object.freeze({ field }), () => field.setTime(2)]
    },
    "with a mutable array": () => {
      const field = Object.defineProperty([1], 0, { writable: false, configurable: false })
      return [Schema.Array(Schema.Int), Object.freeze({ field }), () => field.push(2)]
    },
    "with a mutable element": () => {
      const field = Object.freeze([new Date(1)])
      return [Schema.Array(Schema.Date), Object.freeze({ field }), () => field[0]?.setTime(2)]
    },
    "with a sealed but writable struct": () => {
      const field = Object.seal({ a: 1 })
      return [Schema.NullOr(Schema.Struct({ a: Schema.Int })), Object.freeze({ field }), () => field.a++]
    },
    "with a field that can be redefined": () => {
      const field = Object.preventExtensions(Object.defineProperty({ a: 1 }, "a", { writable: false }))
      const change = () => Object.defineProperty(field, "a", { value: 2 })
      return [Schema.Struct({ a: Schema.Int }), Object.freeze({ field }), change]
    },
    "with an extensible struct": () => {
      const field: { a?: number } = {}
      return [Schema.Struct({ a: Schema.optionalKey(Schema.Int) }), Object.freeze({ field }), () => field.a = 1]
    },
    "with a mutable value in a record": () => {
      const field = Object.freeze({ a: new Date(1) })
      return [Schema.Record(Schema.String, Schema.Date), Object.freeze({ field }), () => field.a.setTime(2)]
    },
    "with a mutable value in an Option": () => {
      const date = new Date(1)
      const field = Object.freeze(Option.some(date))
      return [Schema.Option(Schema.Date), Object.freeze({ field }), () => date.setTime(2)]
    },
    "with a getter": () => {
      let count = 0
      return [Schema.Int, Object.freeze(Object.defineProperty({}, "field", { get: () => count })), () => count++]
    },
    "with an inherited field": () => {
      const prototype = { field: 1 }
      return [Schema.Int, Object.freeze(Object.create(prototype)), () => prototype.field++]
    },
    "behind a proxy": () => {
      let count = 0
      const row = new Proxy(Object.freeze({}), { has: (_, name) => name === "field", get: () => count })
      return [Schema.Int, row, () => count++]
    },
    "with a toJSON method under Any": () => {
      let count = 0
      return [Schema.Any, Object.freeze({ field: Object.freeze({ toJSON: () => count }) }), () => count++]
    },
    "with a Redacted that is wiped": () => {
      const field = Redacted.make("secret")
      return [Schema.Redacted(Schema.String), sealed({ field }), () => Redacted.wipeUnsafe(field)]
    },
    "under an impure check": () => {
      let isValid = true
      const checks = Schema.makeFilterGroup([Schema.isInt(), Schema.makeFilter(() => isValid)])
      return [Schema.Number.check(checks), sealed({ field: 1 }), () => isValid = false]
    },
    "under an impure transformation": () => {
      let key = "a"
      const encode = SchemaGetter.transformEffect((text: string) => Effect.sync(() => key + text))
      const schema = Schema.String.pipe(Schema.decodeTo(Schema.String, { decode: SchemaGetter.passthrough(), encode }))
      return [schema, sealed({ field: "" }), () => key = "b"]
    },
    "under an impure annotation": () => {
      let key = 1
      const encode = SchemaGetter.transform<number, DateTime.Utc>(() => key)
      const link = Schema.link<DateTime.Utc>()(Schema.Finite, { decode: SchemaGetter.transform(() => at), encode })
      return [Schema.DateTimeUtc.annotate({ toCodecJson: () => link }), sealed({ field: at }), () => key++]
    }
  }

  it.each(Object.entries(cases))("%s", (_, make) => {
    const [field, row, change] = make()
    // The stored row makes the encoder split the result.
    const { cached, check } = encodersOf(
      Schema.Tuple([Post, Schema.Struct({ field, at: Schema.optionalKey(Schema.Date) })])
    )
    const result = [sealed(postOf(1)), row]
    assert.isTrue(check(result))
    const before = outcomeOf(cached, result)
    change()
    check(result)
    assert.notStrictEqual(outcomeOf(cached, result), before)
  })
})

it("a union is not split if it has a check, or if a row would be decoded as another member", () => {
  const Row = Schema.Struct({ id: Schema.Int, at: Schema.optionalKey(Schema.Date) })
  const Checked = Schema.NullOr(Row).check(Schema.makeFilter(() => false))
  const [A, B] = [Schema.TaggedStruct("A", Post.fields), Schema.TaggedStruct("B", Post.fields)]
  const Nested = Schema.Union([A, Schema.NullOr(B).check(Schema.makeFilter(() => false))])
  assert.isFalse(encodersOf(Nested).check(sealed({ _tag: "B", id: 1, at })))
  const Id = Row.pipe(Schema.decodeTo(Schema.Int, {
    decode: SchemaGetter.transform(({ id }) => id),
    encode: SchemaGetter.transform((id) => ({ id }))
  }))
  for (const union of [Checked, Schema.Union([Id, Row])]) {
    assert.isFalse(encodersOf(union).check(sealed({ id: 1 })))
  }
})

it("a result is not split if it has a check, is no instance of its class, or has further keys", () => {
  class Page extends Schema.Class<Page>("Page")({ post: Post }) {}
  const post = sealed(postOf(1))
  assert.isTrue(encodersOf(Page).check(new Page({ post })))
  assert.isFalse(encodersOf(Page).check({ post }))
  assert.isFalse(encodersOf(Schema.Array(Post).check(Schema.isMaxLength(1))).check([post, post]))
  assert.isFalse(
    encodersOf(Schema.StructWithRest(Schema.Struct({ post: Post }), [Schema.Record(Schema.String, Post)])).check({
      post,
      1: post
    })
  )
})

it("a result whose union members depend on its other parts is encoded whole", () => {
  const Either = Schema.Union([Schema.Struct({ a: Schema.Int }), Schema.Struct({ a: Schema.Int, b: Schema.Int })])
  assert.isFalse(encodersOf(Schema.Tuple([Post, Either])).check(sealed([postOf(1), { a: 1, b: 2 }])))
})
