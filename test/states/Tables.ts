/**
 * Transcripts of generated commands on maps with several tree nodes, for each way to declare a state. A copy of this
 * file beside a release runs that release.
 */
import { BigDecimal, DateTime, Duration, Effect, HashMap, Option, Result, Schema, Stream } from "effect"
import * as Replicated from "effect-raft/Replicated"
import * as SortedMap from "effect-raft/SortedMap"
import * as Table from "effect-raft/Table"
import {
  classes,
  generate,
  leaf,
  leaves,
  observe,
  overflowing,
  pick,
  type Random,
  randomOf,
  unsealed
} from "./Generated.ts"

type Codec = Schema.Codec<unknown, unknown>

const { Int, Literal, Struct, TaggedStruct, Union } = Schema

class Deadline extends Date {}

const times = [5, 0, -5, 1.5, 1.8e12, Date.UTC(10_000) - 1, Date.UTC(10_000), 8.64e15]
const zoned = (timeZone: string | number, millis = 1.8e12) => DateTime.makeZonedUnsafe(millis, { timeZone })

const fields = [
  leaf(Schema.Date, () => [new Deadline(1), new Date(Number.NaN), ...times.map((millis) => new Date(millis))]),
  ...[Schema.DateTimeUtc, Schema.DateTimeUtcFromMillis, Schema.DateTimeUtcFromString].map((schema) =>
    leaf(schema, () => [new Date(1), zoned("UTC"), ...times.map((millis) => DateTime.makeUnsafe(millis))])
  ),
  leaf(Schema.DateTimeZoned, () => [zoned("Asia/Kolkata"), zoned("Europe/Rome", -4e12), zoned(3_600_000), zoned(1)]),
  ...[Schema.Duration, Schema.DurationFromMillis, Schema.DurationFromNanos].map((schema) =>
    leaf(schema, () => [Duration.infinity, Duration.nanos(10n ** 18n + 1n), ...[0, 1.5, -7].map(Duration.millis)])
  ),
  leaf(Schema.BigDecimal, () => [BigDecimal.make(100n, 2), BigDecimal.make(1n, 0), BigDecimal.make(-15n, 30)]),
  leaf(Schema.OptionFromNullOr(Schema.NullOr(Int)), () => [Option.none(), ...[1, null, 0.5].map(Option.some)]),
  leaf(Union([Int, Schema.FiniteFromString]), () => [1, 0.5]),
  ...classes,
  ...leaves.filter((each) => each !== overflowing)
]

/** A schema that holds a map. */
interface Holder {
  readonly schema: Codec
  readonly wrap: (map: unknown) => unknown
  readonly unwrap: (value: unknown) => unknown
}

const around = (inner: Holder, schema: Codec, make = (fields: { value: unknown }): unknown => fields): Holder => ({
  schema,
  wrap: (map) => make({ value: inner.wrap(map) }),
  unwrap: (outer) => inner.unwrap(Object(outer).value)
})

const unused = Effect.die("every snapshot has the field")

const declarations: Readonly<Record<string, (inner: Holder, random: Random) => Holder>> = {
  class: (inner) => {
    class Box extends Schema.Class<Box>("Box")({ value: inner.schema }) {}
    return around(inner, Box, (all) => new Box(all))
  },
  make: (inner) => {
    const Box = Struct({ value: inner.schema })
    return around(inner, Box, (all) => Box.make(all))
  },
  union: (inner) => {
    const members = [TaggedStruct("A", {}), TaggedStruct("B", { value: inner.schema })]
    return around(inner, Union(members), (all) => ({ _tag: "B", ...all }))
  },
  "union with its tag last": (inner) => {
    const members = [Struct({ value: Int, kind: Literal(1) }), Struct({ value: inner.schema, kind: Literal(2) })]
    return around(inner, Union(members), (all) => ({ ...all, kind: 2 }))
  },
  Option: (inner) => around(inner, Schema.Option(inner.schema), ({ value }) => Option.some(value)),
  "encoded Option": (inner, random) => {
    const option = pick<(schema: Codec) => Codec>(random, [
      Schema.OptionFromNullOr,
      Schema.OptionFromNullishOr,
      Schema.OptionFromOptionalKey,
      Schema.OptionFromOptionalNullOr
    ])(inner.schema)
    const some = around(inner, option, ({ value }) => Option.some(value))
    return around(some, Struct({ none: option, value: option }), (all) => ({ none: Option.none(), ...all }))
  },
  "record with checked keys": (inner) => around(inner, Schema.Record(Schema.NonEmptyString, inner.schema)),
  optional: (inner, random) => {
    const modify = pick<(schema: Codec) => Codec>(random, [Schema.NullOr, Schema.optional, Schema.optionalKey])
    return around(inner, Struct({ value: modify(inner.schema) }))
  },
  default: (inner, random) => {
    const modify = pick<(schema: Codec) => Codec>(random, [
      Schema.withDecodingDefault<Codec>(unused),
      Schema.withDecodingDefaultKey<Codec>(unused),
      Schema.withDecodingDefaultType<Codec>(unused),
      Schema.withDecodingDefaultTypeKey<Codec>(unused)
    ])
    return around(inner, Struct({ value: modify(inner.schema) }))
  }
}

export const declarationNames = Object.keys(declarations)

interface Row {
  readonly n: number
  readonly part?: unknown
}

/** The operations that the three kinds of map share. */
interface MapKind<M = unknown> {
  readonly schema: Codec
  readonly empty: M
  get(map: M, key: number): Option.Option<Row>
  set(map: M, key: number, row: Row): M
  indexed?(map: M): unknown
}

const mapOf = (random: Random, row: Schema.Codec<Row, unknown>): MapKind => {
  const Rows = Table.schema(Int, row, { indexes: { n: ({ n }) => [n] } })
  const table: MapKind<typeof Rows.Type> = {
    get: Table.get,
    set: (rows, key, value) => Table.set(rows, key, value),
    schema: Rows,
    empty: Table.empty(Rows),
    indexed: (rows) => Array.from(Table.range(rows, "n"), ([key]) => key)
  }
  const sorted: MapKind<SortedMap.SortedMap<number, Row>> = {
    ...SortedMap,
    schema: SortedMap.schema(Int, row),
    empty: SortedMap.empty()
  }
  const hashed: MapKind<HashMap.HashMap<number, Row>> = {
    ...HashMap,
    schema: Schema.HashMap(Int, row),
    empty: HashMap.empty()
  }
  return pick<MapKind>(random, [table, table, sorted, hashed])
}

/** Whether a class or a decimal has filled its lazy cache is not part of a state. */
const caches = /,Array\(string:(cache,[^)]*|normalized,.*?\)\))\)/g

/** The state has this declaration, and often others inside or around it. Consecutive seeds cover all types of field. */
const serviceOf = (declaration: string, seed: number) => {
  const random = randomOf(seed)
  const part = generate(random, random(2), fields[seed % fields.length])
  const map = mapOf(random, Struct({ n: Int, part: Schema.optionalKey(part.schema) }))
  const other = () => declarationNames[random(2 * declarationNames.length)] ?? "none"
  const { schema, unwrap, wrap } = [other(), declaration, other()].reduce<Holder>(
    (inner, name) => declarations[name]?.(inner, random) ?? inner,
    { schema: map.schema, wrap: (rows) => rows, unwrap: (rows) => rows }
  )
  return Replicated.Service()("test/Any", {
    state: schema,
    commands: { Next: Replicated.command({ payload: { seed: Int } }) },
    queries: { Observe: Replicated.query({ success: Schema.String }) }
  }).toLayer(wrap(Array.from({ length: 70 }).reduce((rows, _, n) => map.set(rows, n, { n }), map.empty)), {
    Next: (state, payload) => {
      const [choose, rows] = [randomOf(payload.seed), unwrap(state)]
      const [key, n] = [25 * choose(4), choose(15) === 0 ? 0.5 : choose(50)]
      const value = part.next(choose, Option.getOrUndefined(map.get(rows, key))?.part)
      const row = pick(choose, [{ n, part: value }, { part: value, n }, { n, part: value, undeclared: 1 }])
      return [wrap(map.set(rows, key, row)), undefined]
    },
    Observe: (state) => observe([state, map.indexed?.(unwrap(state))]).replaceAll(caches, "")
  })
}

/** Returns the verdict, state and hash after each command, and the snapshots from which the service restarts. */
export const commands = Effect.fnUntraced(function*(declaration: string, seed: number) {
  const machine = yield* serviceOf(declaration, seed).machine
  const agree = Effect.suspend(() => machine.agree?.(unsealed(machine)) ?? Effect.void)
  const events: Array<string> = []
  yield* agree
  for (let index = 1; index <= 8; index++) {
    const payload = Buffer.from(JSON.stringify(["Next", { seed: 100 * seed + index }]))
    const [reply] = yield* machine.apply([{ position: { term: 1, index }, payload }])
    events.push(reply === undefined ? "kept" : "failed")
    if (index % 3 === 0) {
      const chunks = yield* Stream.runCollect(Stream.unwrap(machine.snapshot))
      events.push(Buffer.concat(chunks).toString())
      yield* Effect.andThen(machine.restore(Stream.fromIterable(chunks)), agree)
    }
    const kept = machine.keep?.()
    events.push(String(yield* machine.read({ tag: "Observe", payload: {} }, index)))
    events.push(`${kept?.form} ${Buffer.concat([...kept?.bytes() ?? []]).toString("hex")}`)
  }
  return events
})

const numbers = [0, -0, 1, -1, 0.5, -0.5, 2 ** 53, 5e-324, -5e-324, Infinity, -Infinity, Number.NaN]
const bigints = [0n, 1n, -1n, 15n, 16n, -15n, -16n, -17n, 10n ** 30n, -(10n ** 30n)]
const strings = ["", "a", "ab", "a\0", "a\0b", "a\0\0", "\0", "a\x01", "z", "\xff", "\uffff", "\ud83d", "é€"]

const Scalar = Union([Schema.Boolean, Schema.Number, Schema.BigInt, Schema.String])
const Indexed = Table.schema(Int, Struct({ a: Schema.NonEmptyArray(Scalar), u: Schema.NonEmptyArray(Scalar) }), {
  indexes: { a: (row) => row.a, u: (row) => row.u },
  unique: ["u"]
})

/** Returns the conflicts and pages of a table whose index keys mix all types. */
export const reads = (seed: number): ReadonlyArray<string> => {
  const random = randomOf(seed)
  const scalar = () => pick<typeof Scalar.Type>(random, [true, false, ...numbers, ...bigints, ...strings])
  const tuple = () => [scalar(), ...Array.from({ length: random(3) }, scalar)] as const
  const events: Array<unknown> = []
  let table = Table.empty(Indexed)
  for (let step = 1; step <= 3000; step++) {
    const result = Table.trySet(table, random(3000), { a: tuple(), u: tuple() })
    if (Result.isSuccess(result)) table = Table.remove(result.success, random(9000))
    else events.push(result.failure)
    if (step % 700 === 0) table = Table.fromIterable(Indexed, [...table].reverse())
    if (step % 10 > 0) continue
    const bounds = random(2) === 0 ? { prefix: [scalar()] as const } : { from: tuple(), to: tuple() }
    const range = { ...bounds, isBackwards: random(2) === 0, limit: 3 }
    const { entries, next } = Table.page(table, "a", range)
    events.push(entries, next, Table.page(table, "a", { ...range, cursor: next }).entries)
  }
  return [...events, ...Table.range(table, "a")].map((event) => observe(event))
}
