/**
 * Bundles of the scripts that many tests run as child processes. A bundle starts three times as fast as its sources.
 */
import { execFileSync } from "node:child_process"
import { statSync } from "node:fs"
import { join } from "node:path"

const root = join(import.meta.dirname, "..")

export const sources = {
  accounts: join(root, "examples/accounts/src/node.ts"),
  "effect-raft": join(root, "packages/cli/src/main.ts"),
  jobs: join(root, "examples/jobs/src/node.ts"),
  kv: join(root, "examples/kv/src/main.ts"),
  maelstrom: join(root, "examples/maelstrom/src/main.ts"),
  member: join(root, "test/upgrade/Member.ts"),
  mixed: join(root, "test/mixed/Member.ts"),
  routine: join(root, "test/routine/App.ts"),
  server: join(root, "test/signals/Server.ts")
}

export const bundles = join(root, "node_modules/.cache/programs")

/**
 * Returns the file to run. The first call in a Vitest run bundles all scripts. Outside Vitest it returns the source.
 */
export const programOf = (name: keyof typeof sources): string => {
  const runStartedAt = process.env["RUN_BEGAN"]
  if (runStartedAt === undefined) return sources[name]
  const file = join(bundles, `${name}.mjs`)
  const bundledAt = statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0
  if (bundledAt < Number(runStartedAt)) execFileSync(process.execPath, [join(import.meta.dirname, "bundling.ts")])
  return file
}
