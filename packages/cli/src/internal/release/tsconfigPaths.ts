/**
 * Replaces tsconfig `paths` aliases with relative imports in the checkout of an older version.
 *
 * Test runners resolve aliases with the working tree's configuration, so the old code would import current files.
 */
import { createPathsMatcher, getTsconfig } from "get-tsconfig"
import { existsSync, globSync, lstatSync, readFileSync, statSync, writeFileSync } from "node:fs"
import { dirname, join, relative } from "node:path"
import { isInside } from "./containment.ts"

type Matcher = (name: string) => ReadonlyArray<string>

/** The suffixes that an import specifier may omit. */
const suffixes = [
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

/** Finds the file that an import of `path` means to TypeScript, for which `./a.js` is `./a.ts` if that exists. */
export const sourceAt = (path: string): string | undefined =>
  [path.replace(/\.([cm]?)js(x?)$/, ".$1ts$2"), ...suffixes.map((suffix) => path + suffix)]
    .find((file) => existsSync(file) && statSync(file).isFile())

const isFile = (path: string): boolean => existsSync(path) || sourceAt(path) !== undefined

/** Returns a memoized function that finds the `paths` matcher for a directory within `root`. */
export const matchers = (root: string) => {
  const known = new Map<string, Matcher | undefined>()
  const cache = new Map()
  return (folder: string): Matcher | undefined => {
    if (known.has(folder)) return known.get(folder)
    const found = getTsconfig(folder, "tsconfig.json", cache)
    const isWithinRoot = found !== null && !relative(root, found.path).startsWith("..")
    const matcher = isWithinRoot ? createPathsMatcher(found) ?? undefined : undefined
    known.set(folder, matcher)
    return matcher
  }
}

/** Matches a non-relative import specifier and the keyword before it. */
const imported = /(\bfrom\s*|\bimport\s*\(?\s*)(["'])([^"'\n.][^"'\n]*)\2/g

export const resolveAll = (release: string): void => {
  const matcherOf = matchers(release)
  for (const name of globSync("**/*.{ts,tsx,mts,cts,js,jsx,mjs,cjs}", {
    cwd: release,
    exclude: (each) => each === "node_modules"
  })) {
    const file = join(release, name)
    if (!lstatSync(file).isFile() || !isInside(release, file)) continue
    const matcher = matcherOf(dirname(file))
    if (matcher === undefined) continue
    const text = readFileSync(file, "utf8")
    const resolved = text.replace(imported, (whole, before: string, quote: string, specifier: string) => {
      const found = matcher(specifier).find((path) => !relative(release, path).startsWith("..") && isFile(path))
      if (found === undefined) return whole
      const path = relative(dirname(file), found).replaceAll("\\", "/")
      return `${before}${quote}${path.startsWith(".") ? path : `./${path}`}${quote}`
    })
    if (resolved !== text) writeFileSync(file, resolved)
  }
}
