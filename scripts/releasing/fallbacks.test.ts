import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { temporaryDirectory } from "../../test/fixtures/temporaryDirectory.ts"
import { dueIn } from "./fallbacks.ts"

it.effect("a release finds the fallbacks that are marked for it, also in a wrapped comment", () =>
  Effect.gen(function*() {
    const root = yield* temporaryDirectory
    const folder = join("packages", "raft", "src")
    mkdirSync(join(root, folder), { recursive: true })
    writeFileSync(join(root, folder, "due.ts"), "/**\n * Delete it in the\n * release after 0.13.0.\n */")
    writeFileSync(join(root, folder, "later.ts"), "// Delete it in the release after 0.14.0.")

    assert.deepStrictEqual(dueIn(root, "0.13.0"), [join(folder, "due.ts")])
  }))
