/**
 * Kysely copies `insertId` into every `InsertResult`, and plugins copy whole results. Both count as reads: see
 * `client/values/lazyRowIds.ts`. So a transaction's write builders are wrapped, and pass the ID around those
 * copies.
 */
import {
  DeleteQueryBuilder,
  InsertQueryBuilder,
  InsertResult,
  type KyselyPlugin,
  type QueryResult,
  type Transaction,
  UpdateQueryBuilder
} from "kysely"
import { hasLazy, withLazy } from "../values/lazyProperty.ts"

interface Slot {
  define?: (result: InsertResult) => void
}

/** The slot of each query that a wrapped builder executes. */
const slots = new WeakMap<object, Slot>()

/** Adds the ID to a driver's result. */
export const withInsertId = <Row>(
  result: QueryResult<Row>,
  query: object | undefined,
  raw: object,
  get: () => bigint | undefined
): QueryResult<Row> => {
  if (!hasLazy(raw)) {
    const insertId = get()
    return insertId === undefined ? result : { ...result, insertId }
  }
  const slot = query && slots.get(query)
  if (slot === undefined) return withLazy(result, "insertId", get, raw)
  slot.define = (target) => withLazy(target, "insertId", get, raw)
  return Object.defineProperty(withLazy(result, "insertId", get, raw), "insertId", { enumerable: false })
}

interface Builder {
  withPlugin(plugin: KyselyPlugin): object
}

const isBuilder = (value: unknown): value is Builder =>
  [InsertQueryBuilder, UpdateQueryBuilder, DeleteQueryBuilder].some((type) => value instanceof type)

const execute = async (builder: Builder, run: (builder: object) => unknown): Promise<unknown> => {
  const slot: Slot = {}
  const result = await run(builder.withPlugin({
    transformQuery: ({ node }) => {
      const copy = { ...node }
      slots.set(copy, slot)
      return copy
    },
    // The copy omits the ID, which is not enumerable.
    transformResult: async (args) => ({ ...args.result })
  }))
  const first: unknown = Array.isArray(result) ? result[0] : result
  if (first instanceof InsertResult && first.insertId === undefined) slot.define?.(first)
  return result
}

const get = (builder: Builder, key: PropertyKey): unknown => {
  const member: unknown = Reflect.get(builder, key)
  if (typeof member !== "function" || key === "constructor") return member
  return (...args: ReadonlyArray<unknown>) => {
    const run = (target: object): unknown => Reflect.apply(member, target, args)
    return String(key).startsWith("execute") ? execute(builder, run) : wrap(run(builder))
  }
}

const wrap = (value: unknown): unknown => isBuilder(value) ? new Proxy(value, { get }) : value

export const withLazyInsertIds = <DB>(transaction: Transaction<DB>): Transaction<DB> => {
  for (const key of ["insertInto", "replaceInto", "updateTable", "deleteFrom"] as const) {
    const start = transaction[key]
    Reflect.set(transaction, key, (table: unknown) => wrap(Reflect.apply(start, transaction, [table])))
  }
  return transaction
}
