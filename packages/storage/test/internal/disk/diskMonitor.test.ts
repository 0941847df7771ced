import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import * as fs from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { temporaryDirectory } from "../../../../../test/fixtures/temporaryDirectory.ts"
import * as DiskMonitor from "../../../src/internal/disk/diskMonitor.ts"
import { patched } from "../../PatchedSystem.ts"

describe("the disk monitor", () => {
  it.effect("survives an error in its first check, and still detects a later replacement", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const file = { path: join(directory, "data") }
      // A link to itself makes `stat` fail with ELOOP.
      fs.symlinkSync(file.path, file.path)
      let checks = 0
      const beforeCheck = () => {
        checks++
        if (checks === 2 || checks === 6) {
          fs.writeFileSync(join(directory, "next"), "")
          fs.renameSync(join(directory, "next"), file.path)
        }
        assert.isBelow(checks, 10)
        return file
      }
      const clock = yield* Clock.Clock
      const withoutDelays: Clock.Clock = Object.create(clock, { sleep: { value: () => Effect.void } })
      const monitor = DiskMonitor.run({ file: beforeCheck, size: () => 0 }, () => Effect.void)
      const error = yield* Effect.flip(Effect.provideService(monitor, Clock.Clock, withoutDelays))
      assert.strictEqual(checks, 7)
      assert.include(error.message, "replaced by another file")
    }))

  it.effect.each([
    { node: "an idle node with ample space", free: 1e10, growth: 0, expected: 2 },
    { node: "an idle node with little space", free: 1e9, growth: 0, expected: 20 },
    { node: "a node whose data grows", free: 1e10, growth: 1, expected: 20 }
  ])(
    "prunes and measures $expected times in 20 checks on $node",
    ({ expected, free, growth }) =>
      Effect.gen(function*() {
        const file = { path: tmpdir() }
        let [checks, prunes, measurements] = [0, 0, 0]
        const sleep = () => ++checks < 20 ? Effect.void : Effect.interrupt
        const clock: Clock.Clock = Object.create(yield* Clock.Clock, { sleep: { value: sleep } })
        const watched = { file: () => file, size: () => checks * growth, prune: Effect.sync(() => void prunes++) }
        yield* DiskMonitor.run(watched, () => Effect.void).pipe(
          Effect.provideService(Clock.Clock, clock),
          Effect.provideService(DiskMonitor.FreeBytes, () => Effect.as(Effect.sync(() => measurements++), free)),
          Effect.exit
        )
        assert.deepStrictEqual([prunes, measurements], [expected, expected])
      })
  )

  it.effect("counts free blocks in their own unit on virtiofs", () =>
    Effect.gen(function*() {
      const stats = { bavail: 10, bsize: 1024 * 1024, frsize: 4096 }
      yield* patched(() => ({ statfs: (_: string, done: (error: null, stats: object) => void) => done(null, stats) }))
      assert.strictEqual(yield* (yield* DiskMonitor.FreeBytes)("data"), 40_960)
    }))
})
