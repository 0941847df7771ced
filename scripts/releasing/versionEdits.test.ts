/** Tests the version rules of a release, and its edits on the project's own files. */
import { assert, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { applyEdit, checkVersion, type Edit, followingEdits, releaseEdits } from "./versionEdits.ts"

const changelog = "# Changelog\n\n## 0.7.0\n\nUnreleased.\n\n- New.\n\n## 0.6.0\n"

const edited = (...edits: ReadonlyArray<Edit>): ReadonlyMap<string, string> => {
  const files = new Map([["CHANGELOG.md", changelog]])
  for (const edit of edits) {
    const text = files.get(edit.file) ?? readFileSync(join(import.meta.dirname, "../..", edit.file), "utf8")
    files.set(edit.file, applyEdit(text, edit))
  }
  return files
}

it.each(["0.9.1", "0.10.0", "1.0.0"])("%s may follow 0.9.0", (version) => {
  assert.doesNotThrow(() => checkVersion(version, "0.9.0"))
})

it.each(["0.10.0", "0.9.11"])("%s may not follow 0.10.0", (version) => {
  assert.throws(
    () => checkVersion(version, "0.10.0"),
    "0.10.0 is already released. Use a later version, such as 0.11.0"
  )
})

it.each(["", "1.0", "v1.0.0", "1.00.0", "1.0.0-rc.1", "1.0.0.0"])("%j is not a release version", (version) => {
  assert.throws(() => checkVersion(version, "0.9.0"), "Use three numbers")
})

it("a release replaces the planned version", () => {
  const files = edited(...releaseEdits("90.9.1"))
  assert.strictEqual(files.get("CHANGELOG.md"), "# Changelog\n\n## 90.9.1\n\n- New.\n\n## 0.6.0\n")
  assert.include(files.get("packages/sql/package.json"), `"version": "90.9.1",`)
  assert.include(files.get("packages/raft/src/internal/observability/status/version.ts"), `release = "90.9.1"`)
})

it("the following commit records the release, and starts the next minor version", () => {
  const files = edited(...releaseEdits("90.9.1"), ...followingEdits("90.9.1", "1234abc"))
  assert.strictEqual(
    files.get("CHANGELOG.md"),
    "# Changelog\n\n## 90.10.0\n\nUnreleased.\n\n## 90.9.1\n\nCommit `1234abc`.\n\n- New.\n\n## 0.6.0\n"
  )
  assert.include(files.get("package.json"), `"version": "90.10.0",`)
  assert.match(
    files.get("test/released/Release.ts") ?? "",
    /", "1234abc"\s*\] as const.*",\n {2}"1234abc": "90.9.1"\n\}/s
  )
})

it("a changelog without an unreleased section is refused", () => {
  assert.throws(() => edited(...releaseEdits("1.0.0"), ...releaseEdits("1.1.0")), "Cannot update CHANGELOG.md")
})
