/**
 * Lets the files of an earlier release find the installed packages.
 *
 * Each folder of the release gets a `node_modules` that leads to what is installed for the same folder today. Packages
 * of the repository itself come from the release.
 */
import { existsSync, globSync, mkdirSync, readdirSync, readFileSync, realpathSync, rmSync, symlinkSync } from "node:fs"
import { dirname, isAbsolute, join, relative, sep } from "node:path"

/** The names of the packages in a `node_modules`, those with a scope included. */
const namesIn = (folder: string): ReadonlyArray<string> =>
  readdirSync(folder).filter((name) => !name.startsWith(".")).flatMap((name) =>
    name.startsWith("@") ? readdirSync(join(folder, name)).map((each) => join(name, each)) : [name]
  )

/** Where a package is in the repository; undefined if it was installed from elsewhere. */
const placeIn = (root: string, path: string): string | undefined => {
  const place = relative(root, path)
  return place.startsWith("..") || isAbsolute(place) || place.split(sep).includes("node_modules") ? undefined : place
}

/** The files that a package names for those who import it. */
const entriesOf = (manifest: unknown): ReadonlyArray<string> => {
  if (typeof manifest === "string") return /\*|\.d\.[cm]?ts$/.test(manifest) ? [] : [manifest]
  return typeof manifest === "object" && manifest !== null ? Object.values(manifest).flatMap(entriesOf) : []
}

/** Whether a package has all that it names for others. One that must be built first has not. */
const isWhole = (folder: string): boolean => {
  const { exports, main }: Record<string, unknown> = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"))
  return entriesOf([exports ?? main]).every((entry) => existsSync(join(folder, entry)))
}

export const link = (target: string, path: string): void => {
  rmSync(path, { recursive: true, force: true })
  mkdirSync(dirname(path), { recursive: true })
  // Windows lets every user make a junction, and other systems ignore that word.
  symlinkSync(relative(dirname(path), target), path, "junction")
}

/** Links the packages, and returns those of the repository that the release cannot use as they were. */
export const linkAll = (root: string, release: string): ReadonlyArray<string> => {
  const built = new Set<string>()
  for (const manifest of globSync("**/package.json", { cwd: release, exclude: (name) => name === "node_modules" })) {
    const folder = dirname(manifest)
    const installed = join(root, folder, "node_modules")
    if (!existsSync(installed)) continue
    for (const name of namesIn(installed)) {
      const path = join(installed, name)
      const place = existsSync(path) ? placeIn(root, realpathSync(path)) : undefined
      const own = place === undefined ? undefined : join(release, place)
      const isOwn = own !== undefined && existsSync(join(own, "package.json"))
      if (isOwn && !isWhole(own)) built.add(name)
      link(isOwn && !built.has(name) ? own : path, join(release, folder, "node_modules", name))
    }
  }
  return [...built]
}
