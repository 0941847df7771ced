/**
 * Compiles a new trigger in an empty copy of the schema. Compiling its body on the write connection would need an
 * `EXPLAIN`, which resets `changes()`.
 */
import { DatabaseSync } from "node:sqlite"
import { quote, tokensOf, unquoted } from "../../../statements/parsing/scanner.ts"
import { mayBeLocal } from "../../determinism/errorClassification.ts"

/**
 * Selects the definitions to copy, including indexes, which upserts need. Virtual tables come first, because they
 * create their shadow tables.
 */
const objects = `SELECT tbl_name AS owner, type, sql FROM sqlite_schema WHERE type <> 'trigger' AND sql NOT NULL
  ORDER BY rootpage > 0, type = 'index'`

/** The definitions that `sql` may refer to, directly or through views. */
const dependenciesOf = (database: DatabaseSync, sql: string): ReadonlyArray<string> => {
  const all = database.prepare(objects).all()
  const byOwner = new Map(
    all.filter(({ type }) => type === "view").map((view) => [String(view["owner"]).toLowerCase(), view["sql"]])
  )
  const names = new Set(tokensOf(sql).map(unquoted))
  // This loop also visits the names that it adds, so it follows nested views.
  for (const name of names) {
    names.add(name.replace(/_(?:data|idx|content|docsize|config)$/, ""))
    for (const token of tokensOf(String(byOwner.get(name) ?? ""))) names.add(unquoted(token))
  }
  return all.filter(({ owner }) => names.has(String(owner).toLowerCase())).map((each) => String(each["sql"]))
}

/** Runs one statement. Invalid SQL returns no rows, and reports its error later on the write connection. */
export const rowsIfValid = (database: DatabaseSync, sql: string) => {
  try {
    return database.prepare(sql).all()
  } catch (error) {
    if (mayBeLocal(error)) throw error
    return []
  }
}

const triggerColumns =
  `SELECT t.tbl_name AS owner, c.name FROM sqlite_schema AS t, temp.pragma_table_info(t.tbl_name) AS c
  WHERE t.type = 'trigger'`

/**
 * Runs the `CREATE TRIGGER` statement `sql` in a sandbox database. `inspect` receives that database and the statements
 * that may fire the trigger.
 */
export const withTrigger = <A>(
  database: DatabaseSync,
  sql: string,
  inspect: (sandbox: DatabaseSync, writes: ReadonlyArray<string>) => A
): A => {
  using sandbox = new DatabaseSync(":memory:", { enableForeignKeyConstraints: false })
  for (const each of [...dependenciesOf(database, sql), sql]) rowsIfValid(sandbox, each)
  const columns = rowsIfValid(sandbox, triggerColumns)
  const table = quote(String(columns[0]?.["owner"]))
  const update = `UPDATE ${table} SET ${columns.map(({ name }) => `${quote(String(name))} = NULL`).join()}`
  return inspect(
    sandbox,
    columns.length === 0 ? [] : [`INSERT INTO ${table} DEFAULT VALUES`, update, `DELETE FROM ${table}`]
  )
}
