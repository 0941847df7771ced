/**
 * The table of digests, which extends Drizzle's table of applied migrations. A row counts only while Drizzle's table
 * has its record, so other migrators, and users, may change that table alone.
 */
import * as Effect from "effect/Effect"
import { SqlClient } from "effect/sql"
import { literal, quote } from "../../statements/parsing/scanner.ts"
import { type Applied, isMissing, sameText } from "./migrationEdits.ts"
import type { MigrationFile } from "./migrationFiles.ts"

type Files = ReadonlyArray<MigrationFile>

const tableOf = (migrationsTable: string): string => quote(`${migrationsTable}_digests`)

/** Returns Drizzle's records with their digests. */
export const load = Effect.fnUntraced(
  function*(migrationsTable: string, records: ReadonlyArray<Pick<Applied, "id" | "hash" | "time">>) {
    const sql = yield* SqlClient.SqlClient
    const table = tableOf(migrationsTable)
    const columns = "migration TEXT NOT NULL, hash TEXT NOT NULL, digest TEXT, is_missing INTEGER NOT NULL"
    yield* sql.unsafe(`CREATE TABLE IF NOT EXISTS ${table} (${columns}, PRIMARY KEY (migration, hash))`)
    const rows = yield* sql.unsafe(`SELECT migration, hash, digest, is_missing FROM ${table}`).values
    const stored = new Map(rows.map(([id, hash, ...rest]) => [`${id} ${hash}`, rest]))
    return records.map((record): Applied => {
      const [digest, missing] = stored.get(`${record.id} ${record.hash}`) ?? []
      return { ...record, digest: typeof digest === "string" ? digest : undefined, wasMissing: Number(missing) === 1 }
    })
  }
)

export interface Run {
  readonly files: Files
  /** The result of `load`. */
  readonly records: ReadonlyArray<Applied>
  /** The files for which the run has inserted a record. */
  readonly recorded: Files
  /** The files whose present statements count as those of their records. */
  readonly unverified: Files
}

/** Stores the rows that a successful run has changed. */
export const save = (migrationsTable: string, { files, recorded, records, unverified }: Run) => {
  const known = [...records, ...recorded]
  const updated = records.flatMap((record) => {
    const digest = record.digest ??
      (unverified.find(({ id }) => id === record.id) ?? files.find((file) => sameText(file, record)))?.digest()
    const wasMissing = isMissing(files, known, record)
    return digest === record.digest && wasMissing === record.wasMissing ? [] : [{ ...record, digest, wasMissing }]
  })
  const added = recorded.map(({ digest, hash, id }) => ({ id, hash, digest: digest(), wasMissing: false }))
  const values = [...updated, ...added].map(({ digest, hash, id, wasMissing }) =>
    `(${literal(id)}, ${literal(hash)}, ${digest === undefined ? "NULL" : literal(digest)}, ${Number(wasMissing)})`
  )
  const replace = `REPLACE INTO ${tableOf(migrationsTable)} (migration, hash, digest, is_missing) VALUES ${values}`
  return values.length === 0 ? Effect.void : SqlClient.SqlClient.use((sql) => Effect.asVoid(sql.unsafe(replace)))
}
