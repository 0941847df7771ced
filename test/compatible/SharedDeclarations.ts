/** Makes two versions share a declaration file that has not changed, so that TypeScript sees one copy of its types. */
import { existsSync, readFileSync, writeFileSync } from "node:fs"
import { dirname, join, relative } from "node:path"
import { parseSync } from "vite"

/** The statements of a file. The archives of releases have no comments. */
const statementsOf = (file: string): string => {
  const text = readFileSync(file, "utf8")
  return parseSync(file, text).program.body.map(({ end, start }) => text.slice(start, end)).join("\n")
}

/**
 * Replaces the file at `path` in `now` with a re-export of the file in `old`, if their statements are equal. The shared
 * file imports the old version's types, so those must be public types, which are compared on their own.
 */
export const shareIfUnchanged = (path: string, old: string, now: string): void => {
  const [released, current] = [join(old, path), join(now, path)]
  if (!existsSync(released) || !existsSync(current) || statementsOf(released) !== statementsOf(current)) return
  const specifier = relative(dirname(current), released).replace(/\.d\.ts$/, ".js").replaceAll("\\", "/")
  writeFileSync(current, `export * from "${specifier}"`)
}
