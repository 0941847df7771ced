/** Tests that the manifests and the changelog agree with the version that nodes report. */
import { assert, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { release } from "../../packages/raft/src/internal/observability/status/version.ts"
import { releases, root, versions } from "../../test/released/Release.ts"
import { folders, manifestOf } from "./packages.ts"

it.each([".", ...folders.map((folder) => `packages/${folder}`)])("%s has the version that nodes report", (folder) => {
  assert.strictEqual(manifestOf(join(root, folder)).version, release)
})

it("the changelog lists this version, and each archived release with its commit", () => {
  // A recent release has a section, and an earlier one a row.
  const listed = readFileSync(join(root, "CHANGELOG.md"), "utf8")
    .matchAll(/^(?:##|\|) (\d+\.\d+\.\d+)(?:(?:\n\nCommit| \|) `(\w{7}))?/gm)
  assert.deepStrictEqual(
    [...listed].map(([, version, commit]) => [version, commit]),
    [[release, undefined], ...releases.map((commit) => [versions[commit], commit]).toReversed()]
  )
})
