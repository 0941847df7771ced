/** A service whose query runs a generated program. Each step is a way to read the state, or to hide a read. */
import { Equal, HashMap, Iterable, Option, Result, Schema } from "effect"
import { Leases, Migration, Outbox, Replicated, SortedMap, Table } from "effect-raft"
import { inspect } from "node:util"

export class Row
  extends Schema.Class<Row>("Row")({ group: Schema.Int, tags: Schema.Array(Schema.Int), at: Schema.Date })
{}

const Rows = Table.schema(Schema.Int, Row, {
  indexes: {
    byGroup: ({ group, tags }) => group === 0 ? undefined : [group, tags.length],
    byTag: { keys: ({ tags }) => tags.map((tag) => [tag]) },
    byDate: ({ at }) => [at]
  }
})
type Rows = typeof Rows.Type

const State = Schema.Struct({
  rows: Rows,
  saved: Rows,
  nested: Schema.Struct({ rows: Schema.NullOr(Rows), count: Schema.Int }),
  listed: Schema.Array(Rows),
  pairs: SortedMap.schema(Schema.Tuple([Schema.Int, Schema.Int]), Schema.Int),
  hashed: Schema.HashMap(Schema.Int, Schema.Int),
  alive: Leases.schema(),
  mails: Outbox.schema(Schema.Int),
  pointer: Schema.Int,
  note: Schema.optionalKey(Schema.Int)
})
type State = typeof State.Type

const noRows = Table.empty(Rows)

const initial: State = {
  rows: noRows,
  saved: noRows,
  nested: { rows: noRows, count: 0 },
  listed: [],
  pairs: SortedMap.empty(),
  hashed: HashMap.empty(),
  alive: Leases.empty,
  mails: Outbox.empty(State.fields.mails),
  pointer: 0
}

const counts = new WeakMap<object, Map<number, number>>()

const memoizedCount = (rows: Rows, n: number): number => {
  const known = counts.get(rows) ?? new Map<number, number>()
  counts.set(rows, known.set(n, known.get(n) ?? Table.count(rows, "byGroup", { prefix: [n] })))
  return known.get(n) ?? -1
}

/** Copies as lodash's `cloneDeep` does: by prototype and own keys. */
const cloneDeep = <A>(value: A): A =>
  typeof value !== "object" || value === null ? value : Object.assign(
    Object.create(Object.getPrototypeOf(value)),
    Object.fromEntries(Object.entries(value).map(([name, each]) => [name, cloneDeep(each)]))
  )

const rowOf = (a: number, b: number) =>
  new Row({ group: b % 4, tags: [b % 3, a % 4].slice(b % 2), at: new Date(b % 4) })

export const reads = {
  row: ({ rows }, n) => Table.get(rows, n),
  negativeZero: ({ rows }) => Table.has(rows, -0),
  piped: ({ rows }, n) => rows.pipe(Table.get(n)),
  group: ({ rows }, n) => [...Table.range(rows, "byGroup", { prefix: [n] })],
  longPrefix: ({ rows }, n) => Table.count(rows, "byGroup", { prefix: [n, 1] }),
  tag: ({ rows }, n) => Table.tryPage(rows, "byTag", { prefix: [n], limit: 2 }),
  dated: ({ rows }, n) => Table.count(rows, "byDate", { prefix: [new Date(n)] }),
  from: ({ rows }, n) => Table.first(rows, "byGroup", { from: [n] }),
  size: ({ rows }) => Table.size(rows),
  lazy: ({ rows }) => [...Iterable.take(rows, 1)],
  whatIf: ({ rows }, n) => [Table.remove(rows, n) === rows, Table.count(Table.set(rows, n, rowOf(1, 1)), "byGroup")],
  join: ({ pointer, rows, saved }) => Option.flatMap(Table.get(rows, pointer), ({ group }) => Table.get(saved, group)),
  memoized: ({ rows }, n) => memoizedCount(rows, n),
  nested: ({ nested: { rows } }, n) => rows && Table.get(rows, n),
  nestedCount: ({ nested }) => nested.count,
  listed: ({ listed }, n) => listed.map((rows) => Table.has(rows, n)),
  pair: ({ pairs }, n) => SortedMap.get(pairs, [n, 1]),
  pairs: ({ pairs }, n) => [...SortedMap.range(pairs, { prefix: [n] })],
  hashed: ({ hashed }, n) => HashMap.get(hashed, n),
  lease: ({ alive }, n) => Leases.get(alive, `${n}`),
  mails: ({ mails }) => mails,
  optional: ({ note }) => note,
  hasNote: (state) => "note" in state,
  names: (state) => Object.keys(state).length,
  spread: (state, n) => Table.has({ ...state }.rows, n),
  descriptor: (state) => Object.getOwnPropertyDescriptor(state, "pointer")?.value,
  identity: ({ listed, nested, rows, saved }) => [saved, nested.rows, listed[0], noRows].map((each) => each === rows),
  equal: ({ rows, saved }) => Equal.equals(rows, saved),
  inspected: ({ nested }) => /count: \d+/.exec(inspect(nested, { depth: 0 }))?.[0],
  cloned: ({ nested }) => cloneDeep({ ...nested, rows: null }).count,
  structured: ({ pairs }) => Object.keys(structuredClone(pairs)),
  caught: (state) => Result.isSuccess(Result.try(() => structuredClone(state.pointer)))
} satisfies Record<string, (state: State, n: number) => unknown>

const many = (size: number, b: number) =>
  Table.fromIterable(Rows, Iterable.makeBy((a) => [a, rowOf(a, b)], { length: size }))

export const writes = {
  set: (state, a, b) => ({ rows: Table.set(state.rows, a, rowOf(a, b)) }),
  remove: (state, a) => ({ rows: Table.remove(state.rows, a) }),
  rebuild: (_, a, b) => ({ rows: many(a, b) }),
  constant: () => ({ rows: noRows, saved: noRows }),
  share: ({ nested, rows }) => ({ saved: rows, listed: [rows], nested: { ...nested, rows } }),
  swap: ({ rows, saved }) => ({ rows: saved, saved: rows }),
  setNested: ({ nested }, a, b) => ({ nested: { count: b, rows: Table.set(nested.rows ?? noRows, a, rowOf(a, b)) } }),
  dropNested: ({ nested }) => ({ nested: { ...nested, rows: null } }),
  pair: ({ pairs }, a, b) => ({ pairs: b < 8 ? SortedMap.set(pairs, [a, b % 2], b) : SortedMap.remove(pairs, [a, 1]) }),
  hashed: ({ hashed }, a, b) => ({ hashed: HashMap.set(hashed, a, b) }),
  grant: ({ alive }, a, b) => ({ alive: Leases.grant(alive, `${a}`, b < 6 ? "5 seconds" : "5 minutes")[0] }),
  mail: ({ mails }, a) => ({ mails: Outbox.add(mails, a) }),
  point: (_, a) => ({ pointer: a }),
  note: (_, a, b) => b < 6 ? { note: a } : {}
} satisfies Record<string, (state: State, a: number, b: number) => Partial<State>>

export const readNames = Object.keys(reads) as Array<keyof typeof reads>
export const writeNames = Object.keys(writes) as Array<keyof typeof writes>

export class Missing extends Schema.TaggedError<Missing>()("Missing", { n: Schema.Int }) {}

const n = Schema.Int

export class Store extends Replicated.Service<Store>()("test/Store", {
  state: State,
  commands: { Write: Replicated.command({ payload: { name: Schema.Literals(writeNames), a: n, b: n } }) },
  queries: {
    Run: Replicated.query({ payload: { n, steps: Schema.Array(Schema.Literals(readNames)) }, success: Schema.String }),
    Row: Replicated.query({ payload: { n }, success: Row, error: Missing }),
    Throwing: Replicated.query({ payload: { n }, success: Row }),
    Leaking: Replicated.query({ payload: { n }, success: Schema.Tuple([Schema.Boolean, Schema.Option(Rows)]) }),
    Nested: Replicated.query({ payload: { n }, success: State.fields.nested }),
    Selected: Replicated.query({ payload: { n }, success: n })
  }
}) {}

/** Changes every row, so that a node which loads an older snapshot has other results. */
const migration = Migration.set(
  "rows.group",
  Schema.Int,
  { row: { group: Schema.Int } },
  ({ group }) => (group + 1) % 4
)

export interface Options {
  readonly time?: "cluster" | "date"
  readonly isMigrated?: boolean
  readonly onRun?: () => void
}

export const layer = ({ isMigrated = false, onRun, time = "cluster" }: Options) =>
  Store.toLayer(
    initial,
    {
      Write: (state, { a, b, name }) => {
        const { note: _, ...rest } = state
        return [{ ...name === "note" ? rest : state, ...writes[name](state, a, b) }, undefined]
      },
      // Each step decides the argument of the next one, and whether it runs.
      Run: (state, { n, steps }) => {
        onRun?.()
        let text = ""
        for (const step of steps) {
          text += JSON.stringify([reads[step](state, (n + text.length) % 1000 % (text === "" ? 1000 : 4))])
          if (text.length % 5 === 0) break
        }
        return text
      },
      Row: ({ rows }, { n }) => Result.fromOption(Table.get(rows, n), () => new Missing({ n })),
      Throwing: ({ rows }, { n }) => Option.getOrThrow(Table.get(rows, n)),
      Leaking: ({ rows, saved }, { n }) => [
        Table.has(saved, n),
        Table.has(rows, n) ? Option.some(rows) : Option.none()
      ],
      Nested: ({ nested }) => nested,
      Selected: Replicated.select(({ rows }) => rows, (rows, { n }) => Table.size(rows) + n)
    },
    { time, migrations: isMigrated ? [migration] : [], onOutcome: { alive: (state) => state } }
  )
