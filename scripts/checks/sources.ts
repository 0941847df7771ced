/** Reads the project into a map from path to contents, so that checks can be pure functions. */
import { globSync, readFileSync } from "node:fs"
import { join, sep } from "node:path"

/** File contents by path. Paths are relative to the project root and use `/`. */
export type Sources = ReadonlyMap<string, string>

/** A violation of a check, with its location. */
export interface Violation {
  readonly file: string
  readonly line: number
  readonly message: string
}

const patterns = [
  "*.ts",
  "*.md",
  "{packages,examples}/*/package.json",
  "{packages,examples}/*/*.{ts,md}",
  "{packages,examples}/*/{src,test}/**/*.ts",
  "{scripts,test}/**/*.ts",
  "site/{.vitepress/,}*.ts",
  "docs/**/*.md"
]

export const readSources = (root: string): Sources =>
  new Map(
    globSync(patterns, { cwd: root, exclude: ["**/node_modules/**", "**/dist/**", "docs/{api,source}/**"] })
      .map((file) => file.split(sep).join("/"))
      .toSorted()
      .map((file) => [file, readFileSync(join(root, file), "utf8")])
  )

/** Prints the violations as `file:line: message`, and sets the exit code. */
export const report = (name: string, violations: ReadonlyArray<Violation>): void => {
  for (const { file, line, message } of violations) console.error(`${file}:${line}: ${message}`)
  if (violations.length > 0) {
    console.error(`${name}: ${violations.length} ${violations.length === 1 ? "violation" : "violations"}`)
  }
  process.exitCode = violations.length === 0 ? 0 : 1
}
