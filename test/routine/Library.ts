/** `App.ts` and the CLI on each version of effect-raft. */
import { Effect } from "effect"
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { cp } from "node:fs/promises"
import { stripTypeScriptTypes } from "node:module"
import { join } from "node:path"
import { manifestOf } from "../../scripts/packaging/packages.ts"
import { installBundled } from "../compatible/CurrentPackages.ts"
import { programOf, sources } from "../fixtures/programs.ts"
import { latest, type Release, results, unpack } from "../released/Release.ts"

export interface Library {
  readonly app: string
  readonly cli: string
}

const installed = Effect.fnUntraced(function*(install: (project: string) => Promise<void>) {
  mkdirSync(results, { recursive: true })
  const project = mkdtempSync(join(results, "routine-"))
  yield* Effect.addFinalizer(() => Effect.sync(() => rmSync(project, { recursive: true })))
  yield* Effect.promise(() => install(project))
  const [app, cli] = [join(project, "App.mjs"), join(project, "node_modules/@effect-raft/cli")]
  // The CLI reads its version, which `Packages.install` removes.
  writeFileSync(join(cli, "package.json"), JSON.stringify({ ...manifestOf(cli), version: "0.0.0" }))
  // In a member, Node's type stripper would add to the measured memory.
  writeFileSync(app, stripTypeScriptTypes(readFileSync(sources.routine, "utf8")))
  return { app, cli: join(cli, "dist/main.js") }
})

export const ofRelease = (release: Release) =>
  installed(
    (project) => cp(join(unpack(release), "node_modules"), join(project, "node_modules"), { recursive: true })
  )

/** The latest release. */
export const released = ofRelease(latest)

/** This checkout, built and installed as users have it. */
export const built = installed(installBundled)

/** This checkout as bundles, which start faster. */
export const bundled = (): Library => ({ app: programOf("routine"), cli: programOf("effect-raft") })
