/** A node's alarms across upgrades from 0.6.0 and rollbacks to it. */
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { execFile } from "node:child_process"
import { join } from "node:path"
import { promisify } from "node:util"
import { temporaryDirectory } from "../../packages/sql/test/temporaryDirectory.ts"
import { copyPrograms } from "../released/Release.ts"

const current = join(import.meta.dirname, "AlarmNode.ts")
const decode = Schema.decodeSync(Schema.fromJsonString(Schema.Array(Schema.String)))

it.live.each(["0.6.0", "this version"])(
  "each version finds the other's alarms in a directory of %s",
  (creator) =>
    Effect.gen(function*() {
      const old = join(copyPrograms("8246e2f", [current]), "AlarmNode.ts")
      const [one, other] = creator === "0.6.0" ? [old, current] : [current, old]
      const directory = yield* temporaryDirectory
      const run = (program: string, action: string) =>
        Effect.promise(async () =>
          decode((await promisify(execFile)(process.execPath, [program, directory, action])).stdout)
        )

      const first = yield* run(one, "First")
      const both = yield* run(other, "Second")
      assert.lengthOf(both, 2)
      assert.deepStrictEqual(both.slice(0, 1), first)
      assert.deepStrictEqual(yield* run(one, "list"), both)
      yield* run(one, "clear")
      assert.deepStrictEqual(yield* run(other, "list"), [])
    })
)
