/** The releases of a service whose tickets expire, and are taken in the order of their ranks. */
import { HashMap, Option, Schema } from "effect"
import { Replicated, Table } from "effect-raft"

const { Finite, Int, NullOr, String: Text, Struct } = Schema

const Ticket = Struct({ rank: Int, until: Finite })
type Ticket = typeof Ticket.Type
type Index = (ticket: Ticket) => readonly [number]

const Cursor = NullOr(Schema.Tuple([Finite, Text]))
const Ids = Schema.Array(Text)

/** Returns the number of tickets that the handler has found. */
const Open = Replicated.command({ payload: { id: Text, rank: Int, millis: Int }, success: Int })

const ascending: Index = ({ rank }) => [rank]
const descending: Index = ({ rank }) => [-rank]

/** All these releases have handlers with the same source. */
const releaseOf = (added: Record<string, Index>) => {
  const indexes: Record<string, Index> = { byRank: ascending, byExpiry: ({ until }) => [until], ...added }
  const state = Table.schema(Text, Ticket, { indexes })
  const service = Replicated.Service<"Tickets">()("app/Tickets", {
    state,
    commands: { Open, Take: Replicated.command({ success: NullOr(Text) }) },
    queries: {
      List: Replicated.query({ payload: { index: Text }, success: Ids }),
      /** The time until the first ticket expires. */
      Remaining: Replicated.query({ success: Finite }),
      Page: Replicated.query({ payload: { cursor: Cursor }, success: Struct({ ids: Ids, next: Cursor }) })
    }
  })
  const layer = service.toLayer(
    Table.empty(state),
    {
      Open: (rows, { id, millis, rank }, _, now) => [Table.set(rows, id, { rank, until: now + millis }), rows.size],
      Take: (rows) => {
        const id = Option.getOrUndefined(Table.first(rows, "byRank"))?.[0]
        return id === undefined ? [rows, null] : [Table.remove(rows, id), id]
      },
      List: (rows, { index }) => Array.from(Table.range(rows, index), ([id]) => id),
      Remaining: (rows, _payload, _applied, now) => Table.due(rows, "byExpiry") - now,
      Page: (rows, { cursor }) => {
        const { entries, next } = Table.page(rows, "byRank", { cursor, limit: 2 })
        return { ids: entries.map(([id]) => id), next }
      }
    },
    { due: (rows) => Table.due(rows, "byExpiry"), onDue: (rows, now) => Table.expire(rows, "byExpiry", { now }) }
  )
  return { layer, service }
}

export const { layer: first, service: Tickets } = releaseOf({})
export const withNewIndex = releaseOf({ highest: descending }).layer
export const withEditedIndex = releaseOf({ byRank: descending }).layer

export const withHashMap = Replicated.Service<"Tickets">()("app/Tickets", {
  state: Schema.HashMap(Text, Ticket),
  commands: { Open },
  queries: {}
}).toLayer(HashMap.empty(), {
  Open: (rows, { id, millis, rank }, _, now) => [
    HashMap.set(rows, id, { rank, until: now + millis }),
    HashMap.size(rows)
  ]
}, {
  due: (rows) => HashMap.reduce(rows, Infinity, (due, { until }) => Math.min(due, until)),
  onDue: (rows, now) => HashMap.filter(rows, ({ until }) => until > now)
})
