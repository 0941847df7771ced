/**
 * Links the checkout of an older version to the installed packages.
 *
 * For example, the checkout's `app/node_modules/effect` links to the working tree's `app/node_modules/effect`. A
 * dependency on a workspace package links to that package's older version in the checkout.
 */
import { existsSync, globSync, mkdirSync, readdirSync, readFileSync, realpathSync, rmSync, symlinkSync } from "node:fs"
import { dirname, isAbsolute, join, relative, sep } from "node:path"
import { isInside } from "./containment.ts"

/** The package names in a `node_modules`, including scoped ones. */
const namesIn = (folder: string): ReadonlyArray<string> =>
  readdirSync(folder).filter((name) => !name.startsWith(".")).flatMap((name) =>
    name.startsWith("@") ? readdirSync(join(folder, name)).map((each) => join(name, each)) : [name]
  )

/** A package's path within the repository, or undefined for an external package. */
const workspacePath = (root: string, path: string): string | undefined => {
  const relativePath = relative(root, path)
  return relativePath.startsWith("..") || isAbsolute(relativePath) || relativePath.split(sep).includes("node_modules")
    ? undefined
    : relativePath
}

/** The entry point files that a package exports. */
const entryPointsOf = (manifest: unknown): ReadonlyArray<string> => {
  if (typeof manifest === "string") return /\*|\.d\.[cm]?ts$/.test(manifest) ? [] : [manifest]
  return typeof manifest === "object" && manifest !== null ? Object.values(manifest).flatMap(entryPointsOf) : []
}

/** Whether all of a package's entry points exist. False for a package that needs a build. */
const hasEntryPoints = (folder: string): boolean => {
  const { exports, main }: Record<string, unknown> = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"))
  return entryPointsOf([exports ?? main]).every((entry) => existsSync(join(folder, entry)))
}

export const link = (target: string, path: string): void => {
  rmSync(path, { recursive: true, force: true })
  mkdirSync(dirname(path), { recursive: true })
  // Create a junction, which needs no privileges on Windows. Other platforms ignore the link type.
  symlinkSync(relative(dirname(path), target), path, "junction")
}

/**
 * Creates the links. If a workspace package needs a build, its link points to the working tree instead of the checkout.
 * Returns the names of those packages.
 */
export const linkAll = (root: string, release: string): ReadonlyArray<string> => {
  const built = new Set<string>()
  for (const manifest of globSync("**/package.json", { cwd: release, exclude: (name) => name === "node_modules" })) {
    const folder = dirname(manifest)
    const installed = join(root, folder, "node_modules")
    if (!existsSync(installed)) continue
    for (const name of namesIn(installed)) {
      const destination = join(release, folder, "node_modules", name)
      if (!isInside(release, dirname(destination))) continue
      const path = join(installed, name)
      const relativePath = existsSync(path) ? workspacePath(root, realpathSync(path)) : undefined
      const checkedOut = relativePath === undefined ? undefined : join(release, relativePath)
      const isInCheckout = checkedOut !== undefined && existsSync(join(checkedOut, "package.json"))
      if (isInCheckout && !hasEntryPoints(checkedOut)) built.add(name)
      link(isInCheckout && !built.has(name) ? checkedOut : path, destination)
    }
  }
  return [...built]
}
