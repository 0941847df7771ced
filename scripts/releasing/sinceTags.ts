/**
 * Derives the `@since` tags from the archived releases. `pnpm fix` rewrites those that are wrong.
 *
 * A tag names the first release that exported the module, declaration or property, under any name that it still has.
 * What no package exports has no tag.
 */
import { globSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { modulesOf } from "../../test/compatible/Exports.ts"
import { releases, root, unpack, versions } from "../../test/released/Release.ts"
import { parse } from "../checks/syntax.ts"
import { folders, manifestOf } from "../packaging/packages.ts"
import { publicNames } from "./publicNames.ts"

type Modules = ReadonlyArray<readonly [specifier: string, file: string]>

const currentModules = (): Modules =>
  folders.flatMap((folder) => {
    const directory = join(root, "packages", folder)
    const { exports = {}, name } = manifestOf(directory)
    return Object.entries(exports).map(([path, file]) => [join(name, path), join(directory, String(file))] as const)
  }).filter(([, file]) => file.endsWith(".ts"))

const releasedModules = (release: string): Modules => {
  const cwd = join(unpack(release), "node_modules")
  return globSync("{effect-raft,@effect-raft/*}", { cwd }).flatMap((name) => [...modulesOf(join(cwd, name))])
}

const namesIn = (modules: Modules) => {
  const namesOf = publicNames((file) => parse(file, readFileSync(file, "utf8")))
  return modules.flatMap(([specifier, entry]) =>
    namesOf(entry).map(({ file, path, start }) => ({ name: [specifier, ...path].join(" "), place: `${file}:${start}` }))
  )
}

/** Sets each tag to the version of the offset that its comment documents, and removes it if there is no version. */
export const retag = (text: string, versionAt: (start: number) => string | undefined): string =>
  text.replace(/\/\*\*\s.*?\*\/\s*/gs, (comment, offset: number) => {
    const version = versionAt(offset === 0 ? 0 : offset + comment.length)
    if (version !== undefined) return comment.replace(/@since \S+/, `@since ${version}`)
    return comment.replace(/(?:\n *\*)?\n *\* @since \S+(?=\n *\*\/)|\n *\* @since \S+/, "")
  })

/** The source files that have a wrong tag, with their corrected contents. */
export const correctedSources = (): ReadonlyMap<string, string> => {
  const current = namesIn(currentModules())
  const upcoming = manifestOf(root).version
  const since = new Map(current.map(({ place }) => [place, upcoming]))
  for (const release of releases.toReversed()) {
    const released = new Set(namesIn(releasedModules(release)).map(({ name }) => name))
    for (const { name, place } of current) if (released.has(name)) since.set(place, versions[release])
  }
  const corrected = new Map<string, string>()
  for (const name of globSync("packages/*/src/**/*.ts", { cwd: root })) {
    const file = join(root, name)
    const text = readFileSync(file, "utf8")
    const tagged = retag(text, (start) => since.get(`${file}:${start}`))
    if (tagged !== text) corrected.set(name, tagged)
  }
  return corrected
}

if (import.meta.main) {
  for (const [name, text] of correctedSources()) writeFileSync(join(root, name), text)
}
