import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { existsSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { optionsOn } from "./recoveryChecks.ts"
import { SimulatedDisk } from "./SimulatedDisk.ts"
import { live, open, reason, states, writes } from "./workload.ts"

describe("a storage on a simulated disk", () => {
  it.effect("does not use the real disk, and still locks its directory", () =>
    Effect.gen(function*() {
      const directory = join(tmpdir(), "effect-raft-that-nobody-makes")
      const disk = new SimulatedDisk()
      const storageOptions = optionsOn(directory, disk)

      yield* live(storageOptions, (storage) =>
        Effect.gen(function*() {
          yield* storage.write(writes)
          assert.strictEqual((yield* reason(open(storageOptions)))._tag, "Locked")
        }))

      assert.deepStrictEqual(yield* open(storageOptions), states[7])
      assert.isFalse(disk.isHeld)
      assert.isFalse(existsSync(directory))
    }))
})
