/** Each manifest allows only versions of Effect on which its package loads. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import { folders, manifestOf } from "../../scripts/packaging/packages.ts"
import { root } from "../released/Release.ts"
import * as Application from "../stacks/Application.ts"
import * as Versions from "./Versions.ts"

const { "drizzle-orm": drizzle, kysely, vite, vitest } = Object(
  manifestOf(join(root, "test/install/pinned"))["dependencies"]
)

/** What a package's entry points need beside the Effect packages that its manifest names. */
const othersOf = (folder: string, { "@effect/platform-node": platform }: Versions.Versions): Versions.Versions => ({
  ...folder === "sql" && { "drizzle-orm": drizzle, kysely },
  ...folder === "testing" && { vite, vitest },
  // The newest version of this indirect dependency needs the newest Effect.
  ...platform !== undefined && { "@effect/platform-node-shared": platform }
})

for (const [which, versionsOf] of [["oldest", Versions.oldestOf], ["newest", Versions.newestOf]] as const) {
  it.live.each(folders)(
    `every entry point of %s loads on the ${which} Effect that it allows`,
    (folder) =>
      Effect.gen(function*() {
        const versions = versionsOf(folder)
        const directory = yield* Versions.install({ ...versions, ...othersOf(folder, versions) })
        const { bin = {}, exports = {}, name } = manifestOf(join(root, "packages", folder))
        // `Drizzle` needs the prerelease, which `DrizzlePromise` cannot use. A test of the install loads it.
        const paths = Object.keys(exports).filter((path) => !path.endsWith(".json") && path !== "./Drizzle")
        const program = paths.map((path) => `import "${name}${path.slice(1)}"`).join("\n")
        yield* Application.run(directory, ["node", "--input-type=module", "-e", program])
        for (const command of Object.keys(bin)) {
          assert.include(yield* Application.run(directory, [command, "--help"]), "USAGE")
        }
      })
  )
}
