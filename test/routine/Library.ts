/** `App.ts` and the CLI on each version of effect-raft. */
import { Effect } from "effect"
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { stripTypeScriptTypes } from "node:module"
import { join } from "node:path"
import { manifestOf } from "../../scripts/packages.ts"
import { installCurrent } from "../compatible/CurrentPackages.ts"
import { programOf, sources } from "../programs.ts"
import { results, unpack } from "../released/Release.ts"

export interface Library {
  readonly app: string
  readonly cli: string
}

const installed = Effect.fnUntraced(function*(install: (project: string) => void) {
  mkdirSync(results, { recursive: true })
  const project = mkdtempSync(join(results, "routine-"))
  yield* Effect.addFinalizer(() => Effect.sync(() => rmSync(project, { recursive: true })))
  install(project)
  const [app, cli] = [join(project, "App.mjs"), join(project, "node_modules/@effect-raft/cli")]
  // The CLI reads its version, which `Packages.install` removes.
  writeFileSync(join(cli, "package.json"), JSON.stringify({ ...manifestOf(cli), version: "0.0.0" }))
  // In a member, Node's type stripper would add to the measured memory.
  writeFileSync(app, stripTypeScriptTypes(readFileSync(sources.routine, "utf8")))
  return { app, cli: join(cli, "dist/main.js") }
})

/** Release 0.5.0. */
export const released = installed((project) =>
  cpSync(join(unpack("159a3f6"), "node_modules"), join(project, "node_modules"), { recursive: true })
)

/** This checkout, built and installed as users have it. */
export const built = installed(installCurrent)

/** This checkout as bundles, which start faster. */
export const bundled = (): Library => ({ app: programOf("routine"), cli: programOf("effect-raft") })
