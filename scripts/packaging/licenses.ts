/** Collects the licenses of the installed packages whose code a bundle contains. */
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import type { Plugin } from "vite"
import { manifestOf } from "./packages.ts"

/** The folder of the installed package that contains a module. A bundler's virtual module has none. */
const packageOf = (module: string): string | undefined =>
  /^[^\0].*\/node_modules\/(?:@[^/]+\/)?[^/]+(?=\/)/.exec(module)?.[0]

const isLicense = (file: string): boolean => /^(?:licen[cs]e|copying)/i.test(file)

/** A module that was adapted from another project has that project's license in a comment, which a bundler drops. */
const noticesIn = (module: string): ReadonlyArray<string> =>
  readFileSync(module, "utf8").match(/^\/\*[^]*?\*\//gm)?.filter((comment) => comment.includes("Copyright")) ?? []

/** For each package that has compiled other projects into its files without a notice, the names of those projects. */
const embedded: ReadonlyMap<string, ReadonlyArray<string>> = new Map([["get-tsconfig", ["jsonc-parser", "slash"]]])

/** Each file in `embedded` is a copy of the license file in that project's own package. */
const embeddedIn = (name: string): ReadonlyArray<string> =>
  (embedded.get(name) ?? []).flatMap((project) => [
    `${name} contains ${project}, under this license:`,
    readFileSync(join(import.meta.dirname, "embedded", `${project}.txt`), "utf8").trim()
  ])

const sectionOf = (folder: string, modules: ReadonlyArray<string>): string => {
  const { name, version } = manifestOf(folder)
  const files = readdirSync(folder).filter((file) => isLicense(file) || /notice/i.test(file))
  if (!files.some(isLicense)) throw new Error(`${name} has no license file, so a bundle must not contain it`)
  const texts = [...files.map((file) => readFileSync(join(folder, file), "utf8").trim()), ...modules.flatMap(noticesIn)]
  return [`==== ${name} ${version} ====`, ...new Set(texts), ...embeddedIn(name)].join("\n\n")
}

/** The text of the licenses for these modules, with one section for each installed package. */
export const licensesOf = (modules: ReadonlyArray<string>): string => {
  const sections = [...Map.groupBy(modules.toSorted(), packageOf)]
    .flatMap(([folder, own]) => folder === undefined ? [] : [sectionOf(folder, own)])
  return `${["The executable contains code of the following packages.", ...sections.toSorted()].join("\n\n")}\n`
}

/** Writes the licenses of a build's modules to a file beside its chunks. */
export const bundledLicenses = (fileName: string): Plugin => ({
  name: "bundled-licenses",
  generateBundle(_, output) {
    const modules = Object.values(output).flatMap((file) => file.type === "chunk" ? file.moduleIds : [])
    this.emitFile({ type: "asset", fileName, source: licensesOf(modules) })
  }
})
