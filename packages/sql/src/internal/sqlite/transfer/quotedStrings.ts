/** Rewrites the double-quoted strings of an imported schema, which many SQLite builds accept and members do not. */
import { DatabaseSync } from "node:sqlite"
import { ownTable } from "../determinism/authorizer.ts"
import { isReplica } from "./internalTables.ts"
import { isCausedByContent } from "./rejection.ts"

const scratch = `${ownTable}_quotes`

/** Returns a warning for each changed definition, because its string may be a misspelled column name. */
export const requoteStrings = (file: string): ReadonlyArray<string> => {
  const database = new DatabaseSync(file, { defensive: false, enableDoubleQuotedStringLiterals: true })
  try {
    if (isReplica(database)) return []
    const definitions = () => database.prepare("SELECT type, name, sql FROM sqlite_schema").all()
    const before = new Set(definitions().map(({ sql }) => sql))
    // SQLite rewrites the whole schema's strings before it renames a column. `writable_schema` skips broken views.
    database.exec(`PRAGMA synchronous = OFF; PRAGMA writable_schema = ON; BEGIN;
      CREATE TABLE ${scratch} (a); ALTER TABLE ${scratch} RENAME a TO b; DROP TABLE ${scratch}`)
    const changed = definitions().filter(({ sql }) => !before.has(sql))
    if (changed.length > 0) database.exec("COMMIT")
    return changed.map(({ name, type }) => `${type} ${name}: its strings in double quotes now have single quotes`)
  } catch (error) {
    // The schema check follows, and names the definition.
    if (isCausedByContent(error)) return []
    throw error
  } finally {
    database.close()
  }
}
