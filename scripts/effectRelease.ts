/**
 * Type-checks and tests `@effect-raft/stores` against another version of Effect: `node scripts/effectRelease.ts 4.2.0`.
 *
 * Effect changes these store interfaces in patch releases, so run this before an update to see what it would break.
 * With paths after the version, it runs only those tests. `--node VERSION` also replaces Node.
 */
import { execFileSync } from "node:child_process"
import { appendFileSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { parseArgs } from "node:util"

const { positionals: [version = "", ...paths], values: { node } } = parseArgs({
  allowPositionals: true,
  options: { node: { type: "string" } }
})
if (!/^\d+\.\d+\.\d+/.test(version)) {
  console.error("Specify a version of Effect, for example: node scripts/effectRelease.ts 4.2.0")
  process.exit(2)
}
const root = join(import.meta.dirname, "..")
const checkout = mkdtempSync(join(tmpdir(), "effect-"))
const run = (command: string, ...args: ReadonlyArray<string>) =>
  execFileSync(command, args, { cwd: checkout, stdio: "inherit", shell: process.platform === "win32" })

process.once("exit", () => rmSync(checkout, { recursive: true, force: true }))
execFileSync("git", ["clone", "--quiet", root, checkout])
// The overrides are the last section of the file.
appendFileSync(join(checkout, "pnpm-workspace.yaml"), `  effect: ${version}\n`)
if (node !== undefined) appendFileSync(join(checkout, "pnpm-workspace.yaml"), `  node: ${node}\n`)
try {
  run("npx", "-y", "pnpm@12", "install", "--no-frozen-lockfile", "--reporter=silent")
  run(
    "node_modules/.bin/node",
    "-p",
    "`Node ${process.versions.node}, Effect ${require('effect/package.json').version}`"
  )
  if (paths.length === 0) run("node_modules/.bin/tsc", "-b", "packages/stores")
  run("node_modules/.bin/vitest", "run", ...paths.length === 0 ? ["packages/stores"] : paths)
} catch {
  // The failed command has already printed the error.
  process.exitCode = 1
}
