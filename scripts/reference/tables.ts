/** Writes generated tables into Markdown pages. */

export type Row = ReadonlyArray<string>

/** Tables by name. The first row of each is its header. */
export type Tables = Readonly<Record<string, readonly [header: Row, ...rows: Array<Row>]>>

const line = (row: Row): string => `| ${row.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |\n`

const markedTable = /^<!--generated:(\S+)-->\n(?:\n(?:\|.*\n)+)?/gm

/** Replaces the table after each marker. */
export const fill = (page: string, tables: Tables): string =>
  page.replaceAll(markedTable, (_, name: string) => {
    const table = tables[name]
    if (table === undefined) throw new Error(`there is no table named ${name}`)
    const [header, ...rows] = table
    return `<!--generated:${name}-->\n\n${[header, header.map(() => "---"), ...rows].map(line).join("")}`
  })

/** Describes each table that does not have exactly one marker. `pages` maps file names to their text. */
export const misplaced = (pages: ReadonlyMap<string, string>, tables: Tables): ReadonlyArray<string> => {
  const markers = [...pages].flatMap(([file, text]) =>
    [...text.matchAll(markedTable)].map(([, name]) => ({ file, name }))
  )
  return Object.keys(tables).flatMap((table) => {
    const files = markers.filter(({ name }) => name === table).map(({ file }) => file)
    if (files.length === 0) return [`no page has a marker for ${table}`]
    return files.length > 1 ? [`${table} has several markers: ${files.join(", ")}`] : []
  })
}
