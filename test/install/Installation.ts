/**
 * The installation that the package tests share: the tarballs of this checkout, and the packages in `pinned`. The
 * lockfile there pins every version, so that a release of another project cannot fail a test.
 */
import { Effect } from "effect"
import { cpSync, globSync, mkdtempSync } from "node:fs"
import { join } from "node:path"
import { oncePerRun } from "../fixtures/oncePerRun.ts"
import { root } from "../released/Release.ts"
import * as Application from "../stacks/Application.ts"

/** The paths of all packages' tarballs. */
export const tarballs = Effect.map(
  oncePerRun("packing", () => Application.run(root, ["node", "scripts/pack.ts"])),
  (): ReadonlyArray<string> => globSync(join(root, "dist/*.tgz"))
)

const install = Effect.fnUntraced(function*(directory: string) {
  cpSync(join(import.meta.dirname, "pinned"), directory, { recursive: true })
  const options = ["--no-audit", "--no-fund", "--prefer-offline"]
  const [files] = yield* Effect.all([tarballs, Application.run(directory, ["npm", "ci", ...options])], {
    concurrency: 2
  })
  // With an empty cache and no network, npm fails if the tarballs need a package that is not pinned. It would look up
  // their peers in the registry, so `npm ls` checks those instead.
  const offline = ["--offline", "--legacy-peer-deps", "--cache", join(directory, ".npm")]
  yield* Application.run(directory, ["npm", "install", ...options, ...offline, ...files])
})

/** The project that has installed the packages. Tests leave its files unchanged. */
export const shared = oncePerRun("installation", install)

/** A new, empty application that can import the installed packages. */
export const application = Effect.map(shared, (project) => {
  const directory = mkdtempSync(join(project, "application-"))
  Application.write(directory, Application.manifest)
  return directory
})

/** An application in which the packages import the oldest supported version of Effect. */
export const withOldestEffect = Effect.map(shared, (project) => {
  const directory = join(project, "oldest")
  for (const folder of ["node_modules/effect-raft", "node_modules/@effect-raft"]) {
    cpSync(join(project, folder), join(directory, folder), { recursive: true })
  }
  return directory
})
