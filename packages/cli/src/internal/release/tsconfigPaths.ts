/**
 * Replaces names from the `paths` of a tsconfig.json by relative ones.
 *
 * Test runners look up such names in the configuration of the project, which leads to the files of today.
 */
import { createPathsMatcher, getTsconfig } from "get-tsconfig"
import { existsSync, globSync, readFileSync, writeFileSync } from "node:fs"
import { dirname, join, relative } from "node:path"

type Matcher = (name: string) => ReadonlyArray<string>

/** What may stand behind the name of an imported file. */
const endings = [
  "",
  ".ts",
  ".tsx",
  ".mts",
  ".cts",
  ".js",
  ".jsx",
  ".mjs",
  ".cjs",
  ".json",
  "/index.ts",
  "/index.tsx",
  "/index.js"
]

const isFile = (path: string): boolean =>
  endings.some((ending) => existsSync(path + ending)) || existsSync(path.replace(/\.([cm]?)js(x?)$/, ".$1ts$2"))

/** Finds the `paths` for the files of each folder. */
const matchers = (release: string) => {
  const known = new Map<string, Matcher | undefined>()
  const cache = new Map()
  return (folder: string): Matcher | undefined => {
    if (known.has(folder)) return known.get(folder)
    const found = getTsconfig(folder, "tsconfig.json", cache)
    const isOwn = found !== null && !relative(release, found.path).startsWith("..")
    const matcher = isOwn ? createPathsMatcher(found) ?? undefined : undefined
    known.set(folder, matcher)
    return matcher
  }
}

/** Each name that a file imports, with what stands before it. */
const imported = /(\bfrom\s*|\bimport\s*\(?\s*)(["'])([^"'\n.][^"'\n]*)\2/g

export const resolveAll = (release: string): void => {
  const matcherOf = matchers(release)
  for (const name of globSync("**/*.{ts,tsx,mts,cts,js,jsx,mjs,cjs}", {
    cwd: release,
    exclude: (each) => each === "node_modules"
  })) {
    const file = join(release, name)
    const matcher = matcherOf(dirname(file))
    if (matcher === undefined) continue
    const text = readFileSync(file, "utf8")
    const resolved = text.replace(imported, (whole, before: string, quote: string, wanted: string) => {
      const found = matcher(wanted).find((path) => !relative(release, path).startsWith("..") && isFile(path))
      if (found === undefined) return whole
      const path = relative(dirname(file), found).replaceAll("\\", "/")
      return `${before}${quote}${path.startsWith(".") ? path : `./${path}`}${quote}`
    })
    if (resolved !== text) writeFileSync(file, resolved)
  }
}
