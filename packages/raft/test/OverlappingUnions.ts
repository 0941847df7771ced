/** Generates schemas with overlapping unions, and their values. */
import { Chunk, HashMap, Option, Result, Schema, SchemaTransformation } from "effect"
import type { SeededRandom } from "./SeededRandom.ts"

type Codec = Schema.Codec<unknown, unknown>

/** Wraps a schema, and correspondingly its values. */
interface Wrapper {
  readonly schema: (inner: Codec) => Codec
  readonly value: (inner: unknown) => unknown
}

export const wrappers: ReadonlyArray<Wrapper> = [
  { schema: (inner) => inner, value: (inner) => inner },
  { schema: Schema.NullOr, value: (inner) => inner },
  { schema: (inner) => Schema.suspend(() => inner), value: (inner) => inner },
  { schema: Schema.Array, value: (inner) => [inner] },
  { schema: (inner) => Schema.Tuple([Schema.Int, inner]), value: (inner) => [1, inner] },
  { schema: (inner) => Schema.Struct({ inner }), value: (inner) => ({ inner }) },
  { schema: (inner) => Schema.TaggedStruct("T", { inner }), value: (inner) => ({ _tag: "T", inner }) },
  { schema: (inner) => Schema.Record(Schema.String, inner), value: (key) => ({ key }) },
  { schema: (inner) => Schema.HashMap(Schema.Int, inner), value: (inner) => HashMap.make([1, inner]) },
  { schema: Schema.ReadonlySet, value: (inner) => new Set([inner]) },
  { schema: Schema.Option, value: Option.some },
  { schema: Schema.Chunk, value: Chunk.of },
  { schema: (inner) => Schema.Result(inner, Schema.String), value: Result.succeed }
]

export interface Case {
  readonly schema: Codec
  readonly sent: unknown
  /** `sent` without its undeclared field. */
  readonly declared: unknown
}

let classes = 0

/** Builds instances without the constructor, which would parse the fields. */
const classOf = (fields: Readonly<Record<string, Codec>>) => {
  class Generated extends Schema.Class<Generated>(`Generated${classes++}`)(fields) {}
  return {
    schema: Generated,
    make: (value: object): unknown => Object.assign(Object.create(Generated.prototype), value)
  }
}

/** Passes on a field that its target does not declare, in both directions. */
const Noisy = Schema.Struct({ n: Schema.Int }).pipe(Schema.decodeTo(
  Schema.Struct({ m: Schema.Int }),
  SchemaTransformation.transform<{ readonly m: number }, { readonly n: number }>({
    decode: (json) => ({ ...json, m: json.n }),
    encode: (value) => ({ ...value, n: value.m })
  })
))

const moreWrappers: ReadonlyArray<Wrapper> = [
  ...wrappers,
  { schema: (inner) => Schema.Struct({ inner: Schema.optional(inner) }), value: (inner) => ({ inner }) },
  {
    schema: (inner) => Schema.Struct({ inner }).pipe(Schema.encodeKeys({ inner: "i" })),
    value: (inner) => ({ inner })
  },
  { schema: (inner) => Schema.fromJsonString(Schema.toCodecJson(inner)), value: (inner) => inner },
  { schema: (inner) => Schema.Struct({ inner, noisy: Noisy }), value: (inner) => ({ inner, noisy: { m: 1 } }) },
  {
    schema: (inner) => Schema.Struct({ inner, list: Schema.Array(Schema.Int) }),
    value: (inner) => ({ inner, list: [] })
  }
]

const wrapperOf = (random: SeededRandom): Wrapper => {
  if (random.between(0, 7) > 0) return random.pick(moreWrappers)
  let make = (value: object): unknown => value
  return {
    schema: (inner) => {
      const generated = classOf({ inner })
      make = generated.make
      return generated.schema
    },
    value: (inner) => make({ inner })
  }
}

const wrap = ({ schema, value }: Wrapper, inner: Case): Case => ({
  schema: schema(inner.schema),
  sent: value(inner.sent),
  declared: value(inner.declared)
})

const a = Schema.Int
const members: ReadonlyArray<readonly [Readonly<Record<string, Codec>>, object]> = [
  [{ a }, { a: 1 }],
  [{ a, b: Schema.Int }, { a: 1, b: 2 }],
  [{ a, b: Schema.Int, c: Schema.BigInt }, { a: 1, b: 2, c: 3n }],
  [{ a, d: Schema.FiniteFromString }, { a: 1, d: 4 }],
  [{ a, e: Schema.optionalKey(Schema.String) }, { a: 1, e: "e" }]
]

/** A union of two or three members in random order, with a value of one of them. */
const unionOf = (random: SeededRandom): Case => {
  const isClass = random.between(0, 3) === 0
  // JSON cannot tell a class without its optional field from the class that lacks the field.
  const candidates = isClass ? members.slice(0, -1) : members
  const chosen = [...new Set([random.pick(candidates), random.pick(candidates.slice(0, 2)), random.pick(candidates)])]
  const inside = random.happens() ? random.pick(moreWrappers) : undefined
  const other = random.between(0, 2) === 0 ? { other: 0 } : {}
  const cases = chosen.map(([fields, value]): Case => {
    const { make, schema } = isClass ? classOf(fields) : { schema: Schema.Struct(fields), make: (each: object) => each }
    const member = { schema, sent: make({ ...value, ...other }), declared: make(value) }
    return inside === undefined ? member : wrap(inside, member)
  })
  return { ...random.pick(cases), schema: Schema.Union(cases.map(({ schema }) => schema)) }
}

/** A union that only the encoded side has. */
const encodedUnion = (random: SeededRandom): Case => {
  const type = Schema.Struct({ a, b: Schema.optionalKey(Schema.Int) })
  const schema = Schema.Union([Schema.Struct({ a }), Schema.Struct({ a, b: Schema.Int })]).pipe(
    Schema.decodeTo(type, SchemaTransformation.passthrough({ strict: false }))
  )
  return { schema, sent: { a: 1, b: 2, ...random.happens() && { other: 0 } }, declared: { a: 1, b: 2 } }
}

export const generate = (random: SeededRandom, depth = random.between(0, 3)): Case => {
  if (depth > 0) return wrap(wrapperOf(random), generate(random, depth - 1))
  return random.between(0, 9) === 0 ? encodedUnion(random) : unionOf(random)
}
