/** Rows of text in columns. */
import { withoutControls } from "./output.ts"

/** Pads each column to the width of its widest cell. */
export const print = (given: ReadonlyArray<ReadonlyArray<string>>): ReadonlyArray<string> => {
  const rows = given.map((row) => row.map((cell) => withoutControls(cell).replaceAll("\n", "\ufffd")))
  const widths = rows.reduce<ReadonlyArray<number>>(
    (widths, row) => row.map((cell, place) => Math.max(widths[place] ?? 0, cell.length)),
    []
  )
  return rows.map((row) => `  ${row.map((cell, place) => cell.padEnd(widths[place] ?? 0)).join("  ")}`.trimEnd())
}
