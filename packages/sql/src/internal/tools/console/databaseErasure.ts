/**
 * The steps of `effect-raft erase` in the database. `VACUUM` copies every row, so the rows in which SQLite itself keeps
 * deleted values are rewritten first.
 */
import * as Turns from "effect-raft/integration/Turns"
import * as Effect from "effect/Effect"
import { keysPragma } from "../../client/requests/keyPragmas.ts"
import { contentOf, definitions, moduleIn } from "../../sqlite/catalog.ts"
import { howToRebuild } from "../../sqlite/transfer/advice.ts"
import { literal, quote } from "../../statements/parsing/scanner.ts"
import type { Session } from "./consoleSession.ts"
import { rowsOf, tablesWithFinishedJobs } from "./queueOverview.ts"

interface Table {
  readonly name: string
  readonly definition: string
}

const isFullText = ({ definition }: Table): boolean => ["fts3", "fts4", "fts5"].includes(moduleIn(definition))

const isTree = ({ definition }: Table): boolean => ["rtree", "rtree_i32", "geopoly"].includes(moduleIn(definition))

const virtualTables = (session: Session) =>
  Effect.map(
    rowsOf(session, `${definitions} ORDER BY name`),
    (rows) => rows.map(([name, definition]): Table => ({ name: String(name), definition: String(definition) }))
  )

const ifPartial = "If it should cover only some rows, create it again with a view of those rows as its `content`"

/**
 * `optimize` can keep the words of deleted rows, so an index is rebuilt if it has content. External content is compared
 * first, because a rebuild from other rows would change the results of searches.
 */
const rewriteIndex = ({ definition, name }: Table): ReadonlyArray<string> => {
  const table = quote(name)
  const command = (word: string) => `INSERT INTO ${table} (${table}) VALUES ('${word}')`
  const content = contentOf(definition)
  if (content === undefined) return [command("rebuild")]
  if (content === "") return [command("optimize")]
  const compare = moduleIn(definition) === "fts5"
    ? `INSERT INTO ${table} (${table}, rank) VALUES ('integrity-check', 1)`
    : command("integrity-check")
  return [compare, command("rebuild")]
}

/** A node of an R*Tree keeps deleted cells behind its last one, even in an empty table. So the table is replaced. */
const rewriteTree = Effect.fnUntraced(function*(session: Session, { definition, name }: Table) {
  const table = quote(name)
  const declared = yield* rowsOf(session, `SELECT name FROM temp.pragma_table_info(${literal(name)})`)
  const columns = [
    ...moduleIn(definition) === "geopoly" ? ["_rowid_"] : [],
    ...declared.map(([each]) => quote(`${each}`))
  ]
  const copy = quote(`erasure ${yield* Turns.drawTicket}`)
  return [
    // Otherwise DROP TABLE would cascade to the rows that reference the tree's shadow tables.
    keysPragma(true),
    // Fail if a migration has replaced the table since its definition was read.
    `CREATE TABLE ${copy} (count CONSTRAINT "its definition has changed" CHECK (count = 1))`,
    `INSERT INTO ${copy} SELECT count(*) FROM sqlite_schema WHERE sql = ${literal(definition)}`,
    `DROP TABLE ${copy}`,
    // Columns without a type convert no value.
    `CREATE TABLE ${copy} (${columns.map((_, at) => `c${at}`)})`,
    `INSERT INTO ${copy} SELECT ${columns} FROM ${table}`,
    `DROP TABLE ${table}`,
    definition,
    `INSERT INTO ${table} (${columns}) SELECT * FROM ${copy}`,
    `DROP TABLE ${copy}`
  ]
})

/** An imported file may have these samples of its index keys. Node's SQLite neither reads nor updates them. */
const samples = "SELECT name FROM sqlite_schema WHERE name IN ('sqlite_stat2', 'sqlite_stat3', 'sqlite_stat4')"

export const rewriteTables = Effect.fnUntraced(function*(session: Session) {
  const failures: Array<string> = []
  const rewrite = (name: string, statements: ReadonlyArray<string>, advice = "") =>
    Effect.catch(
      session.runAtomically(statements, () => Effect.void),
      ({ message }) => Effect.sync(() => void failures.push(`${name} was not rewritten: ${message}${advice}`))
    )
  for (const [name] of yield* rowsOf(session, samples)) yield* rewrite(`${name}`, [`DELETE FROM ${name}`])
  for (const table of yield* virtualTables(session)) {
    const { definition, name } = table
    if (isTree(table)) yield* rewrite(name, yield* rewriteTree(session, table))
    if (!isFullText(table)) continue
    const advice = contentOf(definition)
      ? `. If it differs from its content, run ${howToRebuild(quote(name))}. ${ifPartial}`
      : ""
    yield* rewrite(name, rewriteIndex(table), advice)
  }
  return failures
})

export const unerasedTables = Effect.fnUntraced(function*(session: Session) {
  const contentless = (yield* virtualTables(session)).filter(({ definition }) => contentOf(definition) === "")
  return [
    ...contentless.map(({ name }) => ({ kind: "contentless", name } as const)),
    ...(yield* tablesWithFinishedJobs(session)).map((name) => ({ kind: "jobs", name } as const))
  ]
})
