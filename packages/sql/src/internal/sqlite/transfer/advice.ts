/** What to do about a file that an import rejects. The SQL between backticks runs in the `sqlite3` shell. */
import { literal, quote, tokensOf, unquoted } from "../../statements/parsing/scanner.ts"
import { ifContentless } from "../semantics/search/searchContent.ts"
import { isInternal } from "./internalTables.ts"

export interface Definition {
  readonly type: string
  readonly name: string
  /** The table of an index or a trigger. */
  readonly owner: string
  readonly sql: string
  readonly isVirtual: boolean
}

const inSchema = (sql: string): string => `PRAGMA writable_schema = ON; ${sql}; PRAGMA writable_schema = RESET;`

/**
 * Edits in place, because recreating a table loses its triggers and row IDs, and can delete the rows of its children.
 */
export const howToEdit = "Open the copy with sqlite3, and enter `.dbconfig defensive off`. To replace the text <old> "
  + "with <new> in the definition of <name>, double any single quotes in both, and run "
  + `\`${inSchema("UPDATE sqlite_schema SET sql = replace(sql, '<old>', '<new>') WHERE name = '<name>'")}\`. `
  + "Keep all columns, their order, and their PRIMARY KEY, UNIQUE and AS clauses. After the last change, run `REINDEX;`"

export const howToRebuild = (index: string): string => `\`INSERT INTO ${index} (${index}) VALUES ('rebuild');\``

export const howToRepairIndex = `For a full-text index, run ${howToRebuild("<table>")}. ${ifContentless}`

/** `IS NULL` would not do, because SQLite optimizes it to false for a `NOT NULL` column. */
export const howToCorrect = "For a NULL, run `UPDATE <table> SET <column> = <value> WHERE typeof(<column>) = 'null';`. "
  + "For a wrong type, drop the column's indexes, run `UPDATE <table> SET <column> = <column>;`, "
  + `and create them again. ${howToRepairIndex}`

const edits: ReadonlyArray<readonly [cause: RegExp, edit: string]> = [
  [/localtime and utc/, "Remove the modifier. New times are then in UTC, so convert the stored ones"],
  [/no such collation/, "Replace the collation with NOCASE or BINARY"],
  [/foreign key mismatch/, "Create a unique index on the parent's columns, or remove the foreign key's clause"],
  [/no such table/, "Create that table, or remove the foreign key's clause or the trigger that refers to it"]
]

const drop = ({ name, type }: Definition): string => `DROP ${type.toUpperCase()} IF EXISTS ${quote(name)};`

/** `DROP TABLE` would need the table's module. A trigger that remained would fail every write that fires it. */
const removeVirtual = ({ name }: Definition, all: ReadonlyArray<Definition>): string => {
  const isUse = (before: string | undefined) => /^(?:from|join|into|update)$/.test(before ?? "")
  const triggers = all.filter(({ sql, type }) =>
    type === "trigger" &&
    tokensOf(sql).some((token, at, tokens) => isUse(tokens[at - 1]?.word) && unquoted(token) === name.toLowerCase())
  )
  const removal = inSchema(`DELETE FROM sqlite_schema WHERE type = 'table' AND name = ${literal(name)}`)
  return `To remove it and the triggers that use it, run \`${[...triggers.map(drop), removal].join(" ")}\`. `
    + "Its shadow tables remain as ordinary tables"
}

export const adviceFor = (definition: Definition, cause: string, all: ReadonlyArray<Definition>): string => {
  const { isVirtual, name, sql, type } = definition
  if (isInternal(name)) {
    return type === "table"
      ? `Run \`ALTER TABLE ${quote(name)} RENAME TO ${quote(`app_${name}`)};\``
      : `Run \`${drop(definition)}\`, and create it under another name`
  }
  if (isVirtual) {
    const removal = removeVirtual(definition, all)
    return /tokenizer/.test(cause)
      ? `Replace the tokenizer with unicode61, and run ${howToRebuild(quote(name))}. ${removal}`
      : removal
  }
  // `REINDEX` does not sort the rows of such a table.
  if (/no such collation/.test(cause) && /\bwithout\s+rowid\b/i.test(sql)) {
    return "In a program that has the collation, replace the table with a copy that uses NOCASE or BINARY"
  }
  const edit = edits.find(([pattern]) => pattern.test(cause))?.[1] ??
    "Replace that expression with a constant, or with one that replicated SQL supports"
  if (type !== "table") return `${edit}. To do without the ${type}, run \`${drop(definition)}\``
  const parts = all.filter((each) => each !== definition && each.owner.toLowerCase() === name.toLowerCase())
  return parts.length === 0
    ? edit
    : `${edit}. Also check ${parts.map((each) => `${each.type} ${each.name}`).join(", ")}`
}
