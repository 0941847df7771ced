/** Packs this checkout once per test run, although several test files need the tarballs at the same time. */
import { Effect, Schedule } from "effect"
import { spawnSync } from "node:child_process"
import { existsSync, globSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs"
import { delimiter, join } from "node:path"

const root = join(import.meta.dirname, "../..")
const runs = join(root, "node_modules/.cache/packed")

/** The process that creates this folder packs, and the others wait for its outcome. */
const claim = join(runs, process.env["RUN_BEGAN"] ?? `${Date.now()}`)

/** Holds the output of a failed build, or nothing after a successful one. */
const outcome = join(claim, "outcome")

const pack = (): void => {
  const env = { ...process.env, PATH: [join(root, "node_modules/.bin"), process.env["PATH"]].join(delimiter) }
  const { status, stderr, stdout } = spawnSync(process.execPath, ["scripts/pack.ts"], { cwd: root, env })
  writeFileSync(`${outcome}.new`, status === 0 ? "" : `packing failed:\n${stdout}${stderr}`)
  renameSync(`${outcome}.new`, outcome)
}

/** The paths of all packages' tarballs. */
export const tarballs: Effect.Effect<ReadonlyArray<string>> = Effect.gen(function*() {
  mkdirSync(runs, { recursive: true })
  if (mkdirSync(claim, { recursive: true }) !== undefined) pack()
  yield* Effect.repeat(Effect.void, { until: () => existsSync(outcome), schedule: Schedule.spaced(200) })
  const failure = readFileSync(outcome, "utf8")
  return failure === "" ? globSync(join(root, "dist/*.tgz")) : yield* Effect.die(new Error(failure))
})
