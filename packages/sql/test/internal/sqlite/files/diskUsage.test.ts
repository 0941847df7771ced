import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { patched } from "../../../../../storage/test/PatchedSystem.ts"
import { freeBytes } from "../../../../src/internal/sqlite/files/diskUsage.ts"

it.effect("counts free blocks in their own unit, which on virtiofs is not the transfer size", () =>
  Effect.gen(function*() {
    yield* patched(() => ({ statfsSync: () => ({ bavail: 10, bsize: 1024 * 1024, frsize: 4096 }) }))
    assert.strictEqual(freeBytes("data/app.db"), 40_960)
  }))
