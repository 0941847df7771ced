/** Runs this checkout's benchmark programs on other packages, so that a comparison differs only in the library. */
import { cpSync, existsSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join, resolve } from "node:path"

/** Copies the programs to a temporary project with the packages of `checkout`. Returns the copy of `nodes`. */
export const nodesOn = (checkout: string): string => {
  const modules = resolve(checkout, "node_modules")
  if (!existsSync(join(modules, "@effect-raft/node"))) {
    throw new Error(`${checkout} has no @effect-raft/node: name an installed checkout of 0.6.0 or later`)
  }
  const project = mkdtempSync(join(tmpdir(), "effect-raft-bench-"))
  process.once("exit", () => rmSync(project, { recursive: true, force: true }))
  symlinkSync(modules, join(project, "node_modules"))
  writeFileSync(join(project, "package.json"), JSON.stringify({ type: "module" }))
  const peers = join(import.meta.dirname, "peers")
  cpSync(import.meta.dirname, join(project, "test/bench"), { recursive: true, filter: (path) => path !== peers })
  return join(project, "test/bench/nodes")
}

/** The CLI of the packages that the programs in `nodes` import. */
export const cliOf = (nodes: string): string => join(nodes, "../../../node_modules/@effect-raft/cli/src/main.ts")
