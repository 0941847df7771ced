/**
 * Checks that each public module is in its package's exports map: root modules under their own names, and those in
 * `deprecated` under the names that they had in older versions.
 */
import type { Sources, Violation } from "./sources.ts"

type Exports = Readonly<Record<string, string | null>>

interface Manifest {
  readonly exports?: Exports
  /** Replaces `exports` in the published package. */
  readonly publishConfig?: { readonly exports?: Exports }
}

/** The file that `exports` maps a name to. An exact entry takes precedence over the wildcard. */
const targetOf = (exports: Exports, name: string): string | undefined =>
  exports[`./${name}`] ?? exports["./*"]?.replace("*", name)

export const publicModules = (sources: Sources): ReadonlyArray<Violation> =>
  [...sources.keys()].flatMap((file) => {
    const [, packageDir, path = "", name = ""] = /^(packages\/[^/]+)\/src\/((?:deprecated\/)?(\w+))\.ts$/.exec(file) ??
      []
    const { exports, publishConfig }: Manifest = JSON.parse(sources.get(`${packageDir}/package.json`) ?? "{}")
    // A package without a wildcard exports only its index.
    if (exports?.["./*"] === undefined || name === "index" || name === "main") return []
    const isMapped = targetOf(exports, name) === `./src/${path}.ts` &&
      targetOf(publishConfig?.exports ?? {}, name) === `./dist/${path}.js`
    const message =
      `exports and publishConfig.exports in ${packageDir}/package.json must both map ./${name} to this file`
    return isMapped ? [] : [{ file, line: 1, message }]
  })
