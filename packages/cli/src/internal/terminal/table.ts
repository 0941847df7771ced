/** Formats rows as aligned columns. */
import { withoutControls } from "./output.ts"

/** Pads each column to the width of its widest cell. */
export const print = (cells: ReadonlyArray<ReadonlyArray<string>>): ReadonlyArray<string> => {
  const rows = cells.map((row) => row.map((cell) => withoutControls(cell).replaceAll("\n", "\ufffd")))
  const widths = rows.reduce<ReadonlyArray<number>>(
    (widths, row) => row.map((cell, column) => Math.max(widths[column] ?? 0, cell.length)),
    []
  )
  return rows.map((row) => `  ${row.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join("  ")}`.trimEnd())
}
