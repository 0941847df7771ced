/**
 * Reads the project as a map from path to text, so that checks are pure functions.
 */
import { globSync, readFileSync } from "node:fs"
import { join, sep } from "node:path"

/** The texts by path. Paths are relative to the root of the project and use `/`. */
export type Sources = ReadonlyMap<string, string>

/** One fault, described in one sentence. */
export interface Fault {
  readonly file: string
  readonly line: number
  readonly sentence: string
}

const patterns = [
  "*.ts",
  "*.md",
  ".changeset/*.md",
  "{packages,examples}/*/package.json",
  "{packages,examples}/*/*.{ts,md}",
  "{packages,examples}/*/{src,test}/**/*.ts",
  "{scripts,test}/**/*.ts",
  "site/{.vitepress/,}*.ts",
  "docs/**/*.md"
]

export const readSources = (root: string): Sources =>
  new Map(
    globSync(patterns, { cwd: root, exclude: ["**/node_modules/**", "**/dist/**", "docs/api/**"] })
      .map((file) => file.split(sep).join("/"))
      .toSorted()
      .map((file) => [file, readFileSync(join(root, file), "utf8")])
  )

/** Prints the faults so that editors can find their places, and sets the exit code. */
export const report = (name: string, faults: ReadonlyArray<Fault>): void => {
  for (const { file, line, sentence } of faults) console.error(`${file}:${line}: ${sentence}`)
  if (faults.length > 0) console.error(`${name}: ${faults.length} ${faults.length === 1 ? "fault" : "faults"}`)
  process.exitCode = faults.length === 0 ? 0 : 1
}
