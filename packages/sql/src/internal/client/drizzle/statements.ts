/** Runs a statement for Drizzle's proxy driver, and shapes the result as that driver expects. */
import type { RemoteCallback } from "drizzle-orm/sqlite-proxy"
import * as Effect from "effect/Effect"
import * as Record from "effect/Record"
import { SqlClient } from "effect/sql"
import { kindOf } from "../../statements/parsing/statementKind.ts"
import { blobAsBuffer } from "../orm/buffers.ts"
import { narrowed } from "../values/largeIntegers.ts"

interface Query {
  readonly sql: string
  readonly params: ReadonlyArray<unknown>
  readonly method: Parameters<RemoteCallback>[2]
}

/** Drizzle's column types expect buffers and numbers. An integer that a number would round stays a `bigint`. */
const driverValueOf = (value: unknown): unknown => narrowed(blobAsBuffer(value))

const resultOf = Effect.fnUntraced(function*({ method, params, sql }: Query, isRaw: boolean) {
  const statement = (yield* SqlClient.SqlClient).withoutTransforms().unsafe<Record<string, unknown>>(sql, params)
  if (method === "run") {
    // Do not copy the result, which would count as a read of its row ID: see `client/values/lazyRowIds.ts`.
    const result = yield* statement.raw
    return Array.isArray(result) ? { changes: kindOf(sql) === "change" ? result.length : 0 } : result
  }
  const exactly = Effect.provideService(SqlClient.SafeIntegers, true)
  const rows = isRaw && method !== "values"
    ? (yield* exactly(statement)).map((row) => Record.map(row, driverValueOf))
    : (yield* exactly(statement.values)).map((row) => row.map(driverValueOf))
  return { rows: method === "get" ? rows[0] : rows }
})

/** Raw SQL gets its rows as records. Query builders get arrays, which keep columns of the same name apart. */
export const execute = (query: Query, isRaw: boolean) =>
  // Drizzle declares an array of rows for every method, but takes one row for `get`, and passes on any result of `run`.
  Effect.map(resultOf(query, isRaw), (result) => result as Awaited<ReturnType<RemoteCallback>>)
