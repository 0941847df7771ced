/** Recognizes an `INSERT` that changes only the rows that it names. */
import { scan, textOf, unquoted } from "./scanner.ts"

export const hasWord = (sql: string, keyword: string): boolean => {
  for (const { word } of scan(sql)) if (word === keyword) return true
  return false
}

/**
 * The table of a plain `INSERT`, which has no conflict clause and no `DO UPDATE`. The table's name must be simple and
 * unqualified.
 */
export const plainInsertTarget = (sql: string): string | undefined => {
  const [first, second, table, next] = scan(sql)
  if (first?.word !== "insert" || second?.word !== "into" || table === undefined || next === undefined) return undefined
  const isPlain = /^[\w"`[\]]+$/.test(textOf(sql, [table])) && next.word !== "." && !hasWord(sql, "update")
  return isPlain ? unquoted(table) : undefined
}

/**
 * Builds a SQL condition. It is true if a plain insert into `table` may change other rows, or if one of the table's
 * `sqlite_schema` rows satisfies `alternative`.
 */
export const hasSideEffects = (
  table: string,
  alternative = "0"
): string => `EXISTS (SELECT 1 FROM sqlite_schema WHERE lower(tbl_name) = '${table}'
    AND (type = 'trigger' OR sql LIKE '%CONFLICT%REPLACE%' OR ${alternative}))`
