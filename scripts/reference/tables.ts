/** Writes generated tables into a Markdown page. */

export type Row = ReadonlyArray<string>

/** Tables by name. The first row of each is its header. */
export type Tables = Readonly<Record<string, readonly [header: Row, ...rows: Array<Row>]>>

const line = (row: Row): string => `| ${row.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |\n`

/** Replaces the table after each marker. Throws unless the markers and the tables match, so that none is left out. */
export const fill = (page: string, tables: Tables): string => {
  const unplaced = new Set(Object.keys(tables))
  const filled = page.replaceAll(/^<!--generated:(\S+)-->\n(?:\n(?:\|.*\n)+)?/gm, (_, name: string) => {
    const table = tables[name]
    if (table === undefined) throw new Error(`there is no table named ${name}`)
    unplaced.delete(name)
    const [header, ...rows] = table
    return `<!--generated:${name}-->\n\n${[header, header.map(() => "---"), ...rows].map(line).join("")}`
  })
  if (unplaced.size > 0) throw new Error(`the page has no marker for ${[...unplaced].join(", ")}`)
  return filled
}
