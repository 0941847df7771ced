/** A sole node's checkpoint across a rollback to 0.5.0, which ignores it. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { execFile } from "node:child_process"
import { readdirSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"
import { temporaryDirectory } from "../fixtures/temporaryDirectory.ts"
import { copyPrograms } from "../released/Release.ts"

const current = join(import.meta.dirname, "Billing.ts")

it.live.each(["files", "sqlite"])(
  "a checkpoint does not overrule what 0.5.0 has served since, with %s",
  (storage) =>
    Effect.gen(function*() {
      const old = join(copyPrograms("159a3f6", [current]), "Billing.ts")
      const directory = yield* temporaryDirectory
      const charge = (program: string, tax: number) =>
        Effect.promise(() => promisify(execFile)(process.execPath, [program, storage, directory, String(tax)])).pipe(
          Effect.map(({ stdout }) => Number(stdout))
        )

      assert.deepStrictEqual([yield* charge(old, 0), yield* charge(current, 0)], [100, 200])
      assert.match(readdirSync(directory).join(), /checkpoint-a\.state/)
      // 0.5.0 replays both charges with the tax.
      assert.strictEqual(yield* charge(old, 20), 360)
      assert.strictEqual(yield* charge(current, 20), 480)
      assert.strictEqual(yield* charge(current, 1), 581)
    }),
  180_000
)
