/** Generates random state schemas, and values that mostly conform to them. */
import { HashMap, Option, Schema, type SchemaAST } from "effect"

type Any = Schema.Codec<unknown, unknown>

/** Returns a random integer below `bound`. */
export type Random = (bound: number) => number

/** Creates a seeded random number generator. */
export const randomOf = (seed: number): Random => {
  let state = seed
  return (bound) => {
    state = (state * 1_103_515_245 + 12_345) % 2 ** 31
    return Math.floor(state / 2 ** 31 * bound)
  }
}

const pick = <A>(all: ReadonlyArray<A>, random: Random): A => all[random(all.length)] as A

const leaves: ReadonlyArray<Any> = [
  Schema.String,
  Schema.Number,
  Schema.Finite,
  Schema.Int,
  Schema.Boolean,
  Schema.Null,
  Schema.Undefined,
  Schema.Literal("a"),
  Schema.Literal("b"),
  Schema.Literal(1),
  Schema.Date,
  Schema.BigInt,
  Schema.Any,
  Schema.Unknown,
  Schema.Uint8Array,
  Schema.NonEmptyString
]

const tagged = (tag: string, fields: Schema.Struct.Fields) => Schema.Struct({ _tag: Schema.Literal(tag), ...fields })

export const schemaOf = (random: Random, depth = 3): Any => {
  if (depth === 0 || random(4) === 0) return pick(leaves, random)
  const part = () => schemaOf(random, depth - 1)
  const kind = () => Schema.Literal(pick(["x", "y"], random))
  const kinds: ReadonlyArray<() => Any> = [
    () => Schema.Struct({ a: part(), b: part() }),
    () => Schema.Struct({ _tag: kind(), a: part() }),
    () => Schema.Array(part()),
    () => Schema.Tuple([part(), part()]),
    () => Schema.Union([part(), part()]),
    () => Schema.NullOr(part()),
    () => Schema.Struct({ a: Schema.optionalKey(part()), k: Schema.optional(kind()) }),
    () => Schema.Record(Schema.String, part()),
    () => Schema.HashMap(Schema.String, part()),
    () => Schema.Option(part()),
    () => Schema.Union([tagged("x", { a: part() }), tagged("y", { b: part() }), Schema.Null]),
    () =>
      Schema.Union([
        Schema.Struct({ k: Schema.optionalKey(Schema.Literal("x")), a: part() }),
        Schema.Struct({ k: Schema.optionalKey(Schema.Literal("y")), a: part(), b: part() })
      ])
  ]
  return pick(kinds, random)()
}

/** Edge-case values that conform to few schemas or to none. */
const edgeCases = [
  "a",
  "b",
  "",
  "NaN",
  1,
  0,
  -0,
  0.5,
  NaN,
  Infinity,
  true,
  null,
  undefined,
  new Date(0),
  new Date(NaN),
  1n,
  new Uint8Array([1]),
  () => 1,
  Symbol.for("x")
]

const several = (random: Random, max: number) => Array.from({ length: random(max) }, (_, index) => index)

export const valueOf = (ast: SchemaAST.AST, random: Random, depth = 0): unknown => {
  if (random(12) === 0 || depth > 6) return pick(edgeCases, random)
  const part = (type: SchemaAST.AST) => valueOf(type, random, depth + 1)
  switch (ast._tag) {
    case "Objects": {
      const fields = ast.propertySignatures.filter(() => random(8) > 0).map(({ name, type }) => [name, part(type)])
      const others = ast.indexSignatures.flatMap(({ type }) =>
        several(random, 3).map((index) => [`k${index}`, part(type)])
      )
      return Object.fromEntries([...fields, ...others, ...random(10) === 0 ? [["more", pick(edgeCases, random)]] : []])
    }
    case "Arrays":
      return [
        ...ast.elements.slice(random(12) === 0 ? 1 : 0).map(part),
        ...several(random, ast.rest.length === 0 ? 1 + random(2) * random(2) : 4).map(() =>
          part(pick([...ast.rest, ...ast.elements], random))
        )
      ]
    case "Union":
      return part(pick(ast.types, random))
    case "Declaration": {
      const [first, second] = ast.typeParameters
      const id = (ast.annotations?.["representation"] as { readonly id?: string } | undefined)?.id
      if (id === "effect/schema/HashMap" && second !== undefined) {
        return HashMap.make(...several(random, 3).map((index) => [`k${index}`, part(second)] as const))
      }
      if (id === "effect/schema/Option" && first !== undefined) {
        return random(3) === 0 ? Option.none() : Option.some(part(first))
      }
      return pick(edgeCases, random)
    }
    case "Literal":
      return random(5) === 0 ? pick(edgeCases, random) : ast.literal
    case "String":
      return pick(["a", "b", "NaN", "x"], random)
    case "Number":
      return pick([1, 2, 0.5, -0, NaN, Infinity], random)
    case "Boolean":
      return true
    case "Null":
      return null
    case "Undefined":
      return undefined
    case "BigInt":
      return 1n
    default:
      return pick(edgeCases, random)
  }
}
