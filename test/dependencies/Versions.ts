/** The versions of Effect that the manifests allow, and projects that have installed the tarballs beside them. */
import { Effect, Predicate } from "effect"
import { execFileSync } from "node:child_process"
import { cpSync } from "node:fs"
import { join } from "node:path"
import { manifestOf } from "../../scripts/packaging/packages.ts"
import { oncePerRun } from "../fixtures/oncePerRun.ts"
import { tarballs } from "../install/Installation.ts"
import { root } from "../released/Release.ts"
import * as Application from "../stacks/Application.ts"

/** Exact versions, by the name of the package. */
export type Versions = Readonly<Record<string, string>>

/** The ranges of `effect` and `@effect/*` in the manifest of a package. */
const rangesOf = (folder: string): ReadonlyArray<readonly [name: string, range: string]> => {
  const { dependencies, peerDependencies } = manifestOf(join(root, "packages", folder))
  return [dependencies, peerDependencies].filter(Predicate.isObject).flatMap(Object.entries)
    .filter(([name]) => /^(effect$|@effect\/)/.test(name))
}

export const oldestOf = (folder: string): Versions =>
  Object.fromEntries(rangesOf(folder).map(([name, range]) => [name, range.replace(/^\^/, "")]))

/** Asks the registry, so a release of Effect can fail a test. */
const newestIn = (name: string, range: string): string => {
  const listed = execFileSync("npm", ["view", `${name}@${range}`, "version", "--json"], { encoding: "utf8" })
  const versions: Array<string> = [JSON.parse(listed)].flat()
  return versions.reduce((one, other) => one.localeCompare(other, "en", { numeric: true }) < 0 ? other : one)
}

export const newestOf = (folder: string): Versions =>
  Object.fromEntries(rangesOf(folder).map(([name, range]) => [name, newestIn(name, range)]))

/**
 * A project with all tarballs, these exact versions, and the files of this folder. It has no other peer dependency, so
 * that a package whose range excludes a version does not prevent the test of another package.
 */
export const install = (versions: Versions) => {
  const packages = Object.entries(versions).map(([name, version]) => `${name}@${version}`)
  return oncePerRun(
    packages.join().replaceAll("/", "-"),
    Effect.fnUntraced(function*(directory) {
      cpSync(import.meta.dirname, directory, { recursive: true })
      Application.write(directory, Application.manifest)
      const options = ["--no-audit", "--no-fund", "--prefer-offline", "--legacy-peer-deps"]
      yield* Application.run(directory, ["npm", "install", ...options, ...packages, ...yield* tarballs])
    })
  )
}

export const onlyEffect = ({ effect = "" }: Versions): Versions => ({ effect })
