/**
 * Locates a corrupt row in the database file. This reads most of the table, so it runs only after corruption is found.
 */
import { Corrupt, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import type { Database } from "./database.ts"
import type { Row } from "./statements.ts"
import * as Tables from "./tables.ts"

/** Returns the file offset of the page that contains the row, or 0 if the row is missing. */
export const offsetOf = Effect.fnUntraced(function*(database: Database, table: Tables.Table, row: Row | undefined) {
  const rowId = row?.["row"]
  const [pages = []] = typeof rowId === "number" ? yield* database.run("read", [Tables.findPage(table, rowId)]) : []
  const offset = pages[0]?.["offset"]
  return typeof offset === "number" ? offset : 0
})

/** Creates a `Corrupt` error reason with the row's file offset. */
export const describeRow = Effect.fnUntraced(function*(
  database: Database,
  table: Tables.Table,
  row: Row | undefined,
  detail: string
) {
  return new Corrupt({ path: database.path, offset: yield* offsetOf(database, table, row), detail })
})

export const corruptRow = Effect.fnUntraced(function*(
  database: Database,
  table: Tables.Table,
  row: Row | undefined,
  detail: string
) {
  return yield* new StorageError({ reason: yield* describeRow(database, table, row, detail) })
})
