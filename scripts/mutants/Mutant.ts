/** Defines a named mutant: a source edit that removes one rule. */

import { globSync, readFileSync } from "node:fs"
import { join, sep } from "node:path"

/** The component that a mutant changes. It selects the test layers: see `layers` in `evidence.ts`. */
export type Area = "engine" | "driver" | "storage" | "sqlite" | "transport" | "stores" | "sql" | "cli"

/** A mutant with its file resolved. */
export interface Mutant extends Row {
  /** The path of the file, relative to the project root. */
  readonly file: string
}

/** A mutant as it is declared. */
export interface Row {
  /** A short, hyphenated description of the behavior without the rule. */
  readonly name: string
  /** The package and file name, such as `raft/Election.ts`. Folders are omitted, so that files can move. */
  readonly file: string
  /** The source code to replace. It must occur exactly once in the file. */
  readonly find: string
  readonly replace: string
  /** The removed behavior, as a verb phrase such as "votes only once per term". */
  readonly removes: string
  /** An additional test file to run first, if it neither imports the module nor is named after it. */
  readonly test?: string
  /** Why no test can kill the mutant, if none can. */
  readonly survives?: string
}

/** The area to which a file belongs. */
export const areaOf = (file: string): Area => {
  if (file.startsWith("packages/raft/src/engine/")) return "engine"
  if (/^packages\/storage\/.*sqlite/i.test(file)) return "sqlite"
  const own = (["storage", "transport", "stores", "sql", "cli"] as const).find((name) =>
    file.startsWith(`packages/${name}/`)
  )
  return own ?? "driver"
}

/** Resolves the file of each row. If several files have the same name, picks the one that contains `find`. */
export const locate = (root: string, rows: ReadonlyArray<Row>): ReadonlyArray<Mutant> => {
  const sources = globSync("packages/*/src/**/*.ts", { cwd: root }).map((path) => path.split(sep).join("/"))
  return rows.map((row) => {
    const [folder, name] = row.file.split("/")
    const found = sources.filter((path) => path.startsWith(`packages/${folder}/`) && path.endsWith(`/${name}`))
    const file = found.find((path) => readFileSync(join(root, path), "utf8").includes(row.find))
    return { ...row, file: file ?? found[0] ?? row.file }
  })
}

/** Applies the mutant to the contents of its file. */
export const applyTo = (text: string, { file, find, name, replace }: Mutant): string => {
  const found = text.split(find).length - 1
  if (found !== 1) throw new Error(`${name}: \`find\` must occur once in ${file}, but occurs ${found} times`)
  return text.replace(find, () => replace)
}
