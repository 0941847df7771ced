/** The releases of the billing service that keep each charge as a row of a collection. */
import { HashMap, Result, Schema } from "effect"
import { Replicated, SortedMap, Table } from "effect-raft"

const Row = Schema.Struct({ position: Schema.Int, receipt: Schema.optionalKey(Schema.String) })
type Row = typeof Row.Type

type Add<State> = (state: State, key: string) => State

const layerOf = <State>(
  state: Schema.Codec<State, unknown>,
  initial: State,
  inOrder: (state: State) => Iterable<readonly [string, Row]>,
  add: Add<State>,
  previous?: Add<State>
) => {
  const read = (rows: State) => Array.from(inOrder(rows), ([key]) => `${key}=100 `).join("")
  // `change` is the handler's source, as if it were written inline.
  const handlerOf = (change: Add<State>) =>
    Object.assign((rows: State, { key }: { readonly key: string }) => {
      const next = change(rows, key)
      return [next, read(next)] as const
    }, { toString: () => String(change) })
  return Replicated.Service()("app/Billing", {
    state,
    commands: {
      Charge: Replicated.command({ payload: { key: Schema.String }, success: Schema.String, version: previous && 2 })
    },
    queries: { Read: Replicated.query({ success: Schema.String }), Now: Replicated.query({ success: Schema.Finite }) }
  }).toLayer(
    initial,
    { Charge: handlerOf(add), Read: read, Now: (_rows, _payload, _applied, now) => now },
    { previous: { Charge: previous && handlerOf(previous) } }
  )
}

const sorted = (rows: Iterable<readonly [string, Row]>) => [...rows].toSorted(([, a], [, b]) => a.position - b.position)

const byPosition = ({ position }: Row) => [position] as const
const Plain = Table.schema(Schema.String, Row, { indexes: { byPosition } })
const Extended = Table.schema(Schema.String, Row, { indexes: { byPosition, newest: ({ position }) => [-position] } })
const Unique = Table.schema(Schema.String, Row, {
  indexes: { byPosition, byReceipt: ({ receipt }) => receipt === undefined ? undefined : [receipt] },
  unique: ["byReceipt"]
})

export const layers = {
  HashMap: layerOf(
    Schema.HashMap(Schema.String, Row),
    HashMap.empty<string, Row>(),
    sorted,
    (rows, key) => HashMap.set(rows, key, { position: HashMap.size(rows) })
  ),
  SortedMap: layerOf(
    SortedMap.schema(Schema.String, Row),
    SortedMap.empty<string, Row>(),
    sorted,
    (rows, key) => SortedMap.set(rows, key, { position: rows.size })
  ),
  table: layerOf(
    Plain,
    Table.empty(Plain),
    (rows) => Table.range(rows, "byPosition"),
    (rows, key) => Table.set(rows, key, { position: rows.size })
  ),
  "new index": layerOf(
    Extended,
    Table.empty(Extended),
    (rows) => Table.range(rows, "newest", { isBackwards: true }),
    (rows, key) => Table.set(rows, key, { position: rows.size })
  ),
  "unique index": layerOf(
    Unique,
    Table.empty(Unique),
    (rows) => Table.range(rows, "byPosition"),
    (rows, key) => Result.getOrThrow(Table.trySet(rows, key, { position: rows.size, receipt: key })),
    (rows, key) => Result.getOrThrow(Table.trySet(rows, key, { position: rows.size }))
  )
}

export type Kind = keyof typeof layers
