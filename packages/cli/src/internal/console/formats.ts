/** Formats results as a table, JSON or CSV, one chunk of rows at a time. No format rounds or shortens a value. */
import type { Rows } from "@effect-raft/sql/SqlOperator"
import { escaped, escapedLines } from "../terminal/escape.ts"
import * as FormatUnits from "../terminal/formatUnits.ts"

type Value = Rows["rows"][number][number]

/** Returns the text for a chunk. It may keep state from the first chunk of a result to the last. */
export type Printer = (chunk: Rows) => string

export const names = ["table", "json", "csv"] as const
export type Name = typeof names[number]

/** Formats a REAL with a decimal point or an exponent, so that `1.0` differs from the INTEGER `1`. */
const realOf = (value: number): string => {
  const text = Object.is(value, -0) ? "-0" : String(value)
  return /^-?\d+$/.test(text) ? `${text}.0` : text
}

const literalOf = (value: number | bigint | Uint8Array): string => {
  if (value instanceof Uint8Array) return `x'${value.toHex()}'`
  return typeof value === "bigint" ? String(value) : realOf(value)
}

// ---- table ----

/** Whether a string could be mistaken for another value, or has invisible leading or trailing whitespace. */
const isAmbiguous = /^$|^NULL$|^x?'|^\s|\s$/

const cellOf = (value: Value): string => {
  if (typeof value !== "string") return value === null ? "NULL" : literalOf(value)
  const text = isAmbiguous.test(value) ? `'${value.replaceAll("'", "''")}'` : value
  return escaped(text.replaceAll("\n", "\\n").replaceAll("\t", "\\t"))
}

/** The maximum column width. A longer cell is printed in full, and shifts the rest of its row. */
const maxWidth = 60

const wide = /[\p{Script=Han}\p{Script=Hangul}\p{Emoji_Presentation}\u3000-\u30ff\uff01-\uff60]/u

/** An estimate of the terminal columns that a cell takes, up to `maxWidth`. */
const widthOf = (cell: string): number => {
  let width = 0
  for (const character of cell) {
    if (width >= maxWidth) return maxWidth
    if (character < "\u0300") width++
    else if (!/[\p{Mn}\p{Cf}]/u.test(character)) width += wide.test(character) ? 2 : 1
  }
  return width
}

/** The first chunk determines the column widths. Numbers are aligned to the right, and text to the left. */
const table = (): Printer => {
  let widths: ReadonlyArray<number> = []
  let count = 0
  const lineOf = (row: ReadonlyArray<Value>): string => {
    const cells = row.map((value, at) => {
      const cell = cellOf(value)
      const padding = " ".repeat(Math.max(0, (widths[at] ?? 0) - widthOf(cell)))
      return typeof value === "number" || typeof value === "bigint" ? padding + cell : cell + padding
    })
    return `${cells.join(" | ").trimEnd()}\n`
  }
  return ({ columns, isFirst, isLast, rows }) => {
    let header = ""
    if (isFirst) {
      const all = [columns, ...rows]
      widths = columns.map((_, at) => all.reduce((max, row) => Math.max(max, widthOf(cellOf(row[at] ?? null))), 0))
      count = 0
      if (columns.length > 0) header = `${lineOf(columns)}${widths.map((width) => "-".repeat(width)).join("-+-")}\n`
    }
    count += rows.length
    return header + rows.map(lineOf).join("") + (isLast ? `(${FormatUnits.of(count, "row", "rows")})\n` : "")
  }
}

// ---- JSON ----

/**
 * Encodes a value as JSON. Blobs, large integers and infinities have no exact JSON form, so they become objects such as
 * `{"blob":"…"}`. `effect-raft sql log` does the same.
 */
const jsonOf = (value: Value): string => {
  if (value instanceof Uint8Array) return `{"blob":"${value.toBase64()}"}`
  if (typeof value === "bigint") return Number.isSafeInteger(Number(value)) ? String(value) : `{"integer":"${value}"}`
  if (typeof value === "number") return Number.isFinite(value) ? realOf(value) : `{"real":"${value}"}`
  return escaped(JSON.stringify(value))
}

/** Renames a repeated column as SQLite does in a subquery: `id`, `id:1`. */
const distinct = (columns: ReadonlyArray<string>): ReadonlyArray<string> => {
  const taken = new Set(columns)
  return columns.map((name, at) => {
    if (columns.indexOf(name) === at) return name
    let suffix = 1
    while (taken.has(`${name}:${suffix}`)) suffix++
    taken.add(`${name}:${suffix}`)
    return `${name}:${suffix}`
  })
}

/** One array for each result, with one object per line. */
const json = (): Printer => {
  let count = 0
  return ({ columns, isFirst, isLast, rows }) => {
    if (isFirst) count = 0
    const keys = distinct(columns).map(jsonOf)
    const objects = rows.map((row) =>
      `${count++ === 0 ? "" : ","}\n{${row.map((value, at) => `${keys[at]}:${jsonOf(value)}`).join()}}`
    )
    return `${isFirst ? "[" : ""}${objects.join("")}${isLast ? `${count === 0 ? "" : "\n"}]\n` : ""}`
  }
}

// ---- CSV ----

/**
 * Matches the strings that get an apostrophe as a prefix. The prefix stops a spreadsheet from evaluating `=1+1` as a
 * formula. A string that starts with an apostrophe also gets the prefix, to keep the escaping reversible.
 */
const needsApostrophe = /^(?:['\t\r\n]|[\s\p{Cc}\p{Cf}]*[=+\-@＝＋－＠])/u

/**
 * The same inside a text, where a spreadsheet that splits at semicolons or tabs ignores the quotes and starts a cell.
 */
const innerFormula = /[;\t\r\n](?='|(?:(?![\t\r\n])["\s\p{Cc}\p{Cf}])*[=+\-@＝＋－＠])/gu

/** Text is always quoted, and NULL is an empty field. */
const csv = (isTerminal: boolean): Printer => {
  const fieldOf = (value: Value): string => {
    if (typeof value !== "string") return value === null ? "" : literalOf(value)
    const text = value.replaceAll(innerFormula, (separator) => `${separator}'`)
    const field = `"${needsApostrophe.test(value) ? "'" : ""}${text.replaceAll("\"", "\"\"")}"`
    return isTerminal ? escapedLines(field) : field
  }
  return ({ columns, isFirst, rows }) =>
    (isFirst && columns.length > 0 ? [columns, ...rows] : rows).map((row) => `${row.map(fieldOf).join()}\n`).join("")
}

export const make = (name: Name, isTerminal: boolean): Printer => ({ table, json, csv })[name](isTerminal)
