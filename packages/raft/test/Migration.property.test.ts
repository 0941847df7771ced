/** Compares generated chains of steps with the same changes on plain JSON, from each earlier version. */
import { assert, it } from "@effect/vitest"
import { Effect, Random, Schema } from "effect"
import { Migration, Table } from "effect-raft"
import { atVersion, type Codec, layerOf, restore } from "./fixtures/MigratedState.ts"

type Row = Record<string, unknown>

interface Container {
  readonly path: string
  readonly schemaOf: (fields: Record<string, Codec>) => Codec
  readonly jsonOf: (rows: ReadonlyArray<Row>) => unknown
}

/** A kind of struct, with all its instances. The model edits these directly, so it follows no path. */
interface Shape {
  readonly fields: Map<string, readonly [Container, Shape] | undefined>
  readonly rows: Array<Row>
}

const { Int, Struct } = Schema
const entriesOf = (rows: ReadonlyArray<Row>) => rows.map((row, key) => [key, row] as const)
const containers: ReadonlyArray<Container> = [
  { path: "", schemaOf: (fields) => Table.schema(Int, Struct(fields), { indexes: {} }), jsonOf: entriesOf },
  { path: "", schemaOf: (fields) => Schema.ReadonlyMap(Int, Struct(fields)), jsonOf: entriesOf },
  { path: "", schemaOf: (fields) => Schema.Array(Struct(fields)), jsonOf: (rows) => rows },
  { path: "", schemaOf: (fields) => Schema.NullOr(Struct(fields)), jsonOf: ([row]) => row ?? null },
  {
    path: "",
    schemaOf: (fields) => Schema.Option(Struct(fields)),
    jsonOf: ([value]) => value === undefined ? { _tag: "None" } : { _tag: "Some", value }
  },
  {
    path: ".*",
    schemaOf: (fields) => Schema.Record(Schema.String, Struct(fields)),
    jsonOf: (rows) => Object.fromEntries(entriesOf(rows))
  },
  {
    path: ":Own",
    schemaOf: (fields) =>
      Schema.Array(Schema.Union([Schema.TaggedStruct("Own", fields), Schema.TaggedStruct("Other", { a: Int })])),
    jsonOf: (rows) => [{ _tag: "Other", a: 1 }, ...rows.map((row) => Object.assign(row, { _tag: "Own" }))]
  }
]

const names = ["a", "b", "value", "c.d", "e:\"\n", "f", "g", "h"]
const escape = (name: string) => name.replaceAll(/[.:]/g, "\\$&")

const fieldsOf = ({ fields }: Shape): Record<string, Codec> =>
  Object.fromEntries([...fields].map(([name, inner]) => [name, inner?.[0].schemaOf(fieldsOf(inner[1])) ?? Int]))

const placesIn = (shape: Shape, prefix = ""): ReadonlyArray<readonly [prefix: string, Shape]> => [
  [prefix, shape],
  ...[...shape.fields].flatMap(([name, inner]) =>
    inner === undefined ? [] : placesIn(inner[1], `${prefix}${escape(name)}${inner[0].path}.`)
  )
]

const generatorOf = (below: (limit: number) => number) => {
  const pick = <A>(all: ReadonlyArray<A>): A => all[below(all.length)]!
  const shapeOf = (depth: number): Shape => {
    const innerOf = () => depth > 0 && below(3) > 0 ? [pick(containers), shapeOf(depth - 1)] as const : undefined
    return { rows: [], fields: new Map([["id", undefined], [pick(names), innerOf()], [pick(names), innerOf()]]) }
  }
  const rowOf = (shape: Shape, sizes = [0, 1, 2, 3]): Row => {
    const row: Row = {}
    for (const [name, inner] of shape.fields) {
      row[name] = inner ? inner[0].jsonOf(Array.from({ length: pick(sizes) }, () => rowOf(inner[1]))) : below(100)
    }
    shape.rows.push(row)
    return row
  }
  const stepIn = (root: Shape, state: Row): Migration.Migration => {
    const [prefix, { fields, rows }] = pick(placesIn(root))
    const [name, to] = [pick(below(2) === 0 ? names : [...fields.keys(), "a"].slice(1)), pick(names)]
    const path = prefix + escape(name)
    if (fields.has(name) && below(4) > 0) {
      const isRenamed = !fields.has(to)
      if (isRenamed) fields.set(to, fields.get(name))
      fields.delete(name)
      for (const row of rows) {
        if (isRenamed) row[to] = row[name]
        delete row[name]
      }
      return isRenamed ? Migration.rename(path, to) : Migration.remove(path)
    }
    const own = pick([...fields.keys()].filter((each) => fields.get(each) === undefined))
    const [other, schema] = pick(Object.entries(fieldsOf(root)))
    const encode = Schema.encodeUnknownSync(Schema.toCodecJson(schema))
    const { length } = JSON.stringify(state[other])
    fields.set(name, undefined)
    for (const row of rows) row[name] = 2 * Number(row[own]) + length
    const lengths = new Map<unknown, number>()
    return Migration.set(path, Int, { row: { [own]: Int }, state: { [other]: schema } }, (row, read) => {
      lengths.set(read, lengths.get(read) ?? JSON.stringify(encode(read[other])).length)
      return 2 * Number(row[own]) + Number(lengths.get(read))
    })
  }
  return { rowOf, shapeOf, stepIn }
}

it.effect.each(Array.from({ length: 40 }, (_, round) => round))(
  "chain %d restores every earlier version",
  (round) =>
    Effect.gen(function*() {
      const random = yield* Random.Random
      const { rowOf, shapeOf, stepIn } = generatorOf((limit) => Math.floor(random.nextDoubleUnsafe() * limit))
      const root = shapeOf(2)
      const state = rowOf(root, round % 10 === 0 ? [300] : undefined)
      const history = Array.from({ length: 7 }, () => ({ stored: structuredClone(state), step: stepIn(root, state) }))
      const schema = Struct(fieldsOf(root))
      const initial = Schema.decodeUnknownSync(Schema.toCodecJson(schema))(rowOf(root, [0]))
      const layer = layerOf(schema, initial, history.map(({ step }) => step))
      for (const [at, { stored }] of history.entries()) {
        const { json } = yield* Effect.promise(() => restore(layer, atVersion(at + 1, stored), 500 - 12 * round))
        assert.deepStrictEqual(json, state)
      }
    })
)
