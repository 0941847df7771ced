/**
 * Makes a release: `pnpm release VERSION`. It publishes and pushes nothing. See "Make a release" in CONTRIBUTING.md.
 *
 * The work is done in a temporary worktree, and the branch moves only in the last step, so a failure needs no cleanup.
 */
import { execFileSync, spawnSync } from "node:child_process"
import { cpSync, globSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { basename, join } from "node:path"
import { latest, results, root, versions } from "../test/released/Release.ts"
import { manifestOf } from "./packaging/packages.ts"
import {
  applyEdit,
  checkVersion,
  type Edit,
  followingEdits,
  nextMinor,
  releaseEdits,
  ReleaseError
} from "./releasing/versionEdits.ts"

/** These run through npx, because only a release needs them. */
const linters = [
  ["publint@0.3.25", "run", "--strict"],
  // The packages are ES modules, as Effect is.
  ["@arethetypeswrong/cli@0.18.5", "--profile=esm-only", "--no-definitely-typed", "--format=table-flipped"]
]

const gitOutput = (cwd: string, ...args: ReadonlyArray<string>): string =>
  execFileSync("git", args, { cwd, encoding: "utf8" }).trimEnd()

const run = (cwd: string, command: string, ...args: ReadonlyArray<string>): void => {
  const line = [command, ...args].join(" ")
  console.log(`\n> ${line}`)
  const shell = process.platform === "win32" && command === "npx"
  const { error, signal, status } = spawnSync(command, args, { cwd, stdio: "inherit", shell })
  if (status !== 0) throw new ReleaseError(`${line} failed: ${error?.message ?? signal ?? `exit code ${status}`}.`)
}

const pnpm = (cwd: string, ...args: ReadonlyArray<string>): void => run(cwd, "npx", "-y", "pnpm@12", ...args)

const edit = (worktree: string, edits: ReadonlyArray<Edit>): void => {
  for (const each of edits) {
    const file = join(worktree, each.file)
    writeFileSync(file, applyEdit(readFileSync(file, "utf8"), each))
  }
}

const commitAll = (worktree: string, subject: string, body: string): string => {
  run(worktree, "git", "add", "--all")
  run(worktree, "git", "commit", "--quiet", "--message", subject, "--message", body)
  return gitOutput(worktree, "rev-parse", "--short=7", "HEAD")
}

const releaseIn = (worktree: string, version: string): void => {
  edit(worktree, releaseEdits(version))
  pnpm(worktree, "install", "--frozen-lockfile")
  run(worktree, "node", "scripts/releasing/sinceTags.ts")
  const commit = commitAll(worktree, `Release ${version}`, "The packages are built from this commit.")

  pnpm(worktree, "packages")
  const tarballs = globSync("dist/*.tgz", { cwd: worktree })
  for (const linter of linters) for (const tarball of tarballs) run(worktree, "npx", "-y", ...linter, tarball)

  run(worktree, "node", "test/released/archive.ts", commit)
  run(worktree, "node", "test/upgrade/archiveDisks.ts", commit)
  edit(worktree, followingEdits(version, commit))
  run(worktree, "npx", "--no", "dprint", "fmt", "test/released/Release.ts")
  const last = commitAll(worktree, `Start ${nextMinor(version)}`, `The compatibility tests now include ${version}.`)

  const output = join(results, "tarballs", version)
  for (const tarball of tarballs) cpSync(join(worktree, tarball), join(output, basename(tarball)))
  run(root, "git", "merge", "--quiet", "--ff-only", last)
  console.log(`\n${version} is commit ${commit}, and its tarballs are in ${output}.`)
  console.log("Nothing was published or pushed. Next, run: pnpm test --tier compat")
}

const release = ([version, ...rest]: ReadonlyArray<string>): void => {
  if (version === undefined || version.startsWith("-") || rest.length > 0) {
    throw new ReleaseError(`Usage: pnpm release VERSION, such as pnpm release ${manifestOf(root).version}`)
  }
  checkVersion(version, versions[latest])
  const changes = gitOutput(root, "status", "--porcelain")
  if (changes !== "") throw new ReleaseError(`The working tree has changes. Commit or remove them first:\n${changes}`)

  // Ctrl+C ends the running step, and this process stays to remove the worktree.
  process.on("SIGINT", () => {})
  const worktree = mkdtempSync(join(tmpdir(), "effect-raft-release-"))
  run(root, "git", "worktree", "add", "--quiet", "--detach", worktree)
  try {
    releaseIn(worktree, version)
  } finally {
    gitOutput(root, "worktree", "remove", "--force", worktree)
  }
}

try {
  release(process.argv.slice(2))
} catch (error) {
  if (!(error instanceof ReleaseError)) throw error
  console.error(`${error.message}\nNo release was made, and the branch is unchanged.`)
  process.exitCode = 1
}
