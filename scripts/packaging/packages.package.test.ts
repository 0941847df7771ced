/** Tests the contents of packages built from git. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { execFileSync } from "node:child_process"
import { cpSync, mkdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { temporaryDirectory } from "../../test/fixtures/temporaryDirectory.ts"
import { copyPackage } from "./packages.ts"

it.effect("a package built from git has its commit in the version that nodes report", () =>
  Effect.map(temporaryDirectory, (directory) => {
    const [source, target] = [join(directory, "raft"), join(directory, "copy")]
    const git = (...args: ReadonlyArray<string>) =>
      execFileSync("git", ["-c", "user.name=test", "-c", "user.email=test", ...args], { cwd: source, encoding: "utf8" })
    const file = "internal/observability/status/version"
    mkdirSync(source)
    for (const name of ["package.json", `src/${file}.ts`]) {
      cpSync(join(import.meta.dirname, "../../packages/raft", name), join(source, name))
    }
    cpSync(join(source, `src/${file}.ts`), join(source, `dist/${file}.js`))
    const releaseIn = (folder: string) => /"(.*)"/.exec(readFileSync(join(folder, `dist/${file}.js`), "utf8"))?.[1]
    const version = releaseIn(source)

    git("init", "--quiet")
    copyPackage(source, target)
    assert.strictEqual(releaseIn(target), version)

    git("commit", "--quiet", "--allow-empty", "--message", "first")
    copyPackage(source, target)
    assert.strictEqual(releaseIn(target), `${version}+${git("rev-parse", "HEAD").slice(0, 7)}`)
  }))
