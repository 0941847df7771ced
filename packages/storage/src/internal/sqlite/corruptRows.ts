/**
 * Finds the position of a damaged row in the file. This reads most of the table, so it happens only after damage was
 * found.
 */
import { Corrupt, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import type { Database } from "./database.ts"
import type { Row } from "./statements.ts"
import * as Tables from "./tables.ts"

/** Returns the position of the page with the row. 0 if the row is missing. */
export const offsetOf = Effect.fnUntraced(function*(database: Database, table: Tables.Table, row: Row | undefined) {
  const place = row?.["row"]
  const [pages = []] = typeof place === "number" ? yield* database.run("read", [Tables.findPage(table, place)]) : []
  const offset = pages[0]?.["offset"]
  return typeof offset === "number" ? offset : 0
})

/** Describes the damage of a row with its position. */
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
