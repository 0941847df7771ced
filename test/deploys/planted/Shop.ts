/** Builds a release of a generated service from its description. */
import { HashMap, Schema } from "effect"
import { type Migration, Replicated, Table } from "effect-raft"
import { absent, type Column, Input } from "./columns.ts"

export interface Design {
  readonly collection: keyof typeof collections
  /** Whether a row is a class instead of a struct. */
  readonly isClass: boolean
  readonly columns: ReadonlyArray<Column>
  readonly migrations: ReadonlyArray<Migration.Migration>
  /** The version of the commands that write rows. */
  readonly version?: number
  /** The columns as the `previous` handlers write them. */
  readonly previous?: ReadonlyArray<Column>
}

type Row = Readonly<Record<string, unknown>>

interface Collection<Rows> {
  readonly schema: Schema.Codec<Rows, unknown>
  readonly empty: Rows
  readonly entries: (rows: Rows) => Iterable<readonly [number, Row]>
  readonly set: (rows: Rows, id: number, row: Row) => Rows
  readonly remove: (rows: Rows, id: number) => Rows
}

const operations = (version = 1) => ({
  commands: {
    Put: Replicated.command({ payload: Input.fields, success: Schema.Boolean, version }),
    /** Rewrites every other field of a stored row. */
    Patch: Replicated.command({ payload: Input.fields, success: Schema.Boolean, version }),
    Drop: Replicated.command({ payload: Input.fields }),
    /** No release edits this command. */
    Tick: Replicated.command({ payload: Input.fields })
  },
  queries: { Stored: Replicated.query({ success: Schema.String }) }
})

/** The client of every release. */
export class Shop extends Replicated.Service<Shop>()("app/Shop", { state: Schema.Null, ...operations() }) {}

const withValues = (row: Row, columns: ReadonlyArray<Column>, input: Input): Row => {
  const values = { ...row, ...Object.fromEntries(columns.map(({ name, write }) => [name, write(input)])) }
  return Object.fromEntries(Object.entries(values).filter(([, value]) => value !== absent))
}

const layerOf = <Rows>(design: Design, make: (row: Row) => Row, rows: Collection<Rows>) => {
  const State = Schema.Struct({ rows: rows.schema, ticks: Schema.Int })
  type State = { readonly rows: Rows; readonly ticks: number }
  const find = (state: State, id: number) => new Map(rows.entries(state.rows)).get(id)
  const put = (state: State, id: number, row: Row) => ({ ...state, rows: rows.set(state.rows, id, make(row)) })
  const writers = (columns: ReadonlyArray<Column>) => ({
    Put: (state: State, input: Input) =>
      [put(state, input.id, withValues({}, columns, input)), find(state, input.id) === undefined] as const,
    Patch: (state: State, input: Input) => {
      const row = find(state, input.id)
      const patched = columns.filter((_, at) => at % 2 === input.n % 2)
      return [row ? put(state, input.id, withValues(row, patched, input)) : state, row !== undefined] as const
    }
  })
  const state: Schema.Codec<State, unknown> = State
  return Replicated.Service<Shop>()("app/Shop", { state, ...operations(design.version) }).toLayer(
    { rows: rows.empty, ticks: 0 },
    {
      ...writers(design.columns),
      Drop: (state, { id }) => [{ ...state, rows: rows.remove(state.rows, id) }, undefined],
      Tick: (state) => [{ ...state, ticks: state.ticks + 1 }, undefined],
      Stored: (value) => JSON.stringify(Schema.encodeSync(Schema.toCodecJson(state))(value))
    },
    { migrations: design.migrations, ...design.previous && { previous: writers(design.previous) } }
  )
}

type RowSchema = Schema.Codec<Row, unknown>
type Use = <Rows>(collection: Collection<Rows>) => Replicated.NodeLayer<never>

export const collections = {
  Table: (row: RowSchema, use: Use) => {
    const schema = Table.schema(Schema.Int, row, { indexes: { byPrice: ({ price }) => [String(price)] } })
    return use<typeof schema.Type>({
      schema,
      empty: Table.empty(schema),
      entries: (rows) => rows,
      set: (rows, id, value) => Table.set(rows, id, value),
      remove: (rows, id) => Table.remove(rows, id)
    })
  },
  HashMap: (row: RowSchema, use: Use) =>
    use<HashMap.HashMap<number, Row>>({
      schema: Schema.HashMap(Schema.Int, row),
      empty: HashMap.empty(),
      entries: (rows) => rows,
      set: HashMap.set,
      remove: HashMap.remove
    }),
  Map: (row: RowSchema, use: Use) =>
    use<ReadonlyMap<number, Row>>({
      schema: Schema.ReadonlyMap(Schema.Int, row),
      empty: new Map(),
      entries: (rows) => rows,
      set: (rows, id, value) => new Map(rows).set(id, value),
      remove: (rows, id) => new Map([...rows].filter(([each]) => each !== id))
    })
}

export const releaseOf = (design: Design): Replicated.NodeLayer<never> => {
  const fields = Object.fromEntries(design.columns.map(({ name, schema }) => [name, schema]))
  const Listing = Schema.Class<Row>("Listing")(fields)
  const make = (row: Row): Row => design.isClass ? new Listing(row) : row
  const row = design.isClass ? Listing : Schema.Struct(fields)
  return collections[design.collection](row, (rows) => layerOf(design, make, rows))
}
