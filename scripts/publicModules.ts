/**
 * Checks that users can import each module that a package offers: those at the root of its sources by their names, and
 * those in `deprecated` by the names that earlier releases gave them.
 */
import type { Fault, Sources } from "./sources.ts"

type Exports = Readonly<Record<string, string | null>>

interface Manifest {
  readonly exports?: Exports
  /** What replaces `exports` for those who install the package. */
  readonly publishConfig?: { readonly exports?: Exports }
}

/** The file to which `exports` leads. A name of its own goes before the pattern for all names. */
const targetOf = (exports: Exports, name: string): string | undefined =>
  exports[`./${name}`] ?? exports["./*"]?.replace("*", name)

export const publicModules = (sources: Sources): ReadonlyArray<Fault> =>
  [...sources.keys()].flatMap((file) => {
    const [, home, path = "", name = ""] = /^(packages\/[^/]+)\/src\/((?:deprecated\/)?(\w+))\.ts$/.exec(file) ?? []
    const { exports, publishConfig }: Manifest = JSON.parse(sources.get(`${home}/package.json`) ?? "{}")
    // Without a pattern for names, a package offers its index alone.
    if (exports?.["./*"] === undefined || name === "index" || name === "main") return []
    const leads = targetOf(exports, name) === `./src/${path}.ts` &&
      targetOf(publishConfig?.exports ?? {}, name) === `./dist/${path}.js`
    const sentence = `exports and publishConfig.exports in ${home}/package.json do not both lead from ./${name} to it`
    return leads ? [] : [{ file, line: 1, sentence }]
  })
