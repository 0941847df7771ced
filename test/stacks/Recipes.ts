/** The guide's recipes for bundlers, and the application to which the tests apply them. */
import { readFileSync } from "node:fs"
import { join } from "node:path"

const read = (path: string): string => readFileSync(join(import.meta.dirname, path), "utf8")

export const shop = { "shop.ts": read("shop/shop.ts"), "shipments.ts": read("shop/shipments.ts") }

const find = (page: string, pattern: RegExp): string => {
  const [, found] = pattern.exec(read(`../../docs/guide/${page}`)) ?? []
  if (found === undefined) throw new Error(`${page} has no match for ${pattern}`)
  return found
}

/** The esbuild command of a guide page. */
export const esbuildOf = (page: string) => ["esbuild", ...find(page, /^npx esbuild (.*)$/m).split(" ")] as const

/** The code blocks of the page on bundlers that start with these file names. */
export const files = (...names: ReadonlyArray<string>): Readonly<Record<string, string>> =>
  Object.fromEntries(names.map((name) => [name, find("bundlers.md", new RegExp(`^// ${name}\n(.*?)^\`\`\``, "ms"))]))
