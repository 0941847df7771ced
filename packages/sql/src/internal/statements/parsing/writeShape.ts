/** Tells from a statement's text which table it changes, and what a second execution would do. It ignores triggers. */
import { tokensOf, unquoted } from "./scanner.ts"

/** The statement's words, with `?` for each string and `x` for each quoted name other than `excluded`. */
const outlineOf = (sql: string): string =>
  tokensOf(sql).map((token) => {
    if (token.word.startsWith("'")) return "?"
    if (!/^["`[]/.test(token.word)) return token.word
    return unquoted(token) === "excluded" ? "excluded" : "x"
  }).join(" ")

/** The lowercased table of an `INSERT`, `UPDATE` or `DELETE`. */
export const changedTableOf = (sql: string): string | undefined => {
  const prefix = /^.*?\b(?:into|update(?: or \w+)?|delete from) (?:\S+ \. )?/.exec(outlineOf(sql))?.[0]
  return prefix === undefined ? undefined : unquoted(tokensOf(sql)[prefix.split(" ").length - 1])
}

export const deletes = (sql: string): boolean => /\bdelete from /.test(outlineOf(sql))

/** A subquery or a limit may choose other rows each time. */
const choosesRows = / (?:select|limit) /

/** A value that does not depend on the stored row. */
const given = /[?:@$]\S*|(?:- )?\d\w*(?: \. \d+)?|null|true|false|current_(?:date|time|timestamp)|excluded \. \S+/

const plainAssignments = new RegExp(String.raw` set(?: \S+ = (?:${given.source})(?: ,)?)+(?: where | returning | ;|$)`)

/** Whether it is an `INSERT` that changes no existing row. */
export const appends = (sql: string): boolean => /^insert (?:or ignore )?into (?!.* do update )/.test(outlineOf(sql))

/** Whether it is an `UPDATE` or an upsert that computes none of its values. */
export const overwrites = (sql: string): boolean => {
  const outline = outlineOf(sql)
  return plainAssignments.test(outline) && !choosesRows.test(outline)
}

const ensuresState = /^(?:delete|replace|insert or (?:ignore|replace)) | do nothing\b| if (?:not )?exists /

/** Whether a second execution with the same parameters adds nothing to the first. */
export const isIdempotent = (sql: string): boolean => {
  const outline = outlineOf(sql)
  return overwrites(sql) || ensuresState.test(outline) && !choosesRows.test(outline)
}
