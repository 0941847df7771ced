import { assert, it, onTestFinished } from "@effect/vitest"
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { commitsOf, figuresIn } from "../scoreboard.ts"
import { current, git, of, parse } from "./measuredCommit.ts"

it("every recorded figure names a commit of this history, with that commit's time", () => {
  const root = join(import.meta.dirname, "../..")
  const isShallow = git(root, "rev-parse", "--is-shallow-repository") === "true"
  for (const [name, commits] of Object.entries(commitsOf(figuresIn(join(root, "docs/internals/scoreboard"))))) {
    assert.isNotEmpty(commits, name)
    for (const commit of new Set(commits)) {
      const { changes, hash } = parse(commit)
      const isAncestor = git(root, "merge-base", "--is-ancestor", hash, "HEAD") !== undefined
      if (isAncestor) assert.strictEqual(`${of(root, hash)}${changes}`, commit)
      else assert.isTrue(isShallow, `${name}.json names ${hash}, which is not in the history`)
    }
  }
})

it("a measurement names the last commit on main, and marks changes outside the docs", () => {
  const root = mkdtempSync(join(tmpdir(), "commit-"))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const commit = (file: string) => {
    writeFileSync(join(root, file), "")
    git(root, "add", file)
    git(root, "-c", "user.name=test", "-c", "user.email=test", "commit", "-m", file)
  }
  mkdirSync(join(root, "docs"))
  git(root, "init", "--initial-branch=main")
  commit("first.ts")
  git(root, "switch", "--create", "feature")
  commit("docs/page.md")
  assert.strictEqual(current(root), of(root, "main"))
  commit("second.ts")
  assert.strictEqual(current(root), `${of(root, "main")}+`)
})
