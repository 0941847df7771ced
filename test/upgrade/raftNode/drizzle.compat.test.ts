/** Tests that this version and the previous release take turns at migrating one database with Drizzle's files. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { temporaryDirectory } from "../../fixtures/temporaryDirectory.ts"
import { latest } from "../../released/Release.ts"
import { outputOf } from "./archivedData.ts"
import { onPreviousRelease, onThisVersion } from "./storedPrograms.ts"

const add = (step: string) => `INSERT INTO log VALUES ('${step}');`

it.live(`each migration runs once through an upgrade from ${latest} and a rollback, and an edit is refused`, () =>
  Effect.gen(function*() {
    const cwd = yield* temporaryDirectory
    const current = onThisVersion("DrizzleStart.ts")
    const released = onPreviousRelease("DrizzleStart.ts")
    const start = (program: string, ...files: ReadonlyArray<string>) => {
      for (const [at, text] of ["CREATE TABLE log (step)", ...files].entries()) {
        const folder = join(cwd, "drizzle", `2026010100000${at}_step`)
        mkdirSync(folder, { recursive: true })
        writeFileSync(join(folder, "migration.sql"), text)
      }
      return outputOf<string>(cwd, program)
    }
    assert.strictEqual(yield* start(released, "", "-- Empty"), "")
    assert.strictEqual(yield* start(current, "", "-- Empty"), "")
    assert.strictEqual(yield* start(current, add("a"), "-- Empty"), "a")
    assert.strictEqual(yield* start(released, "", "-- Empty", add("b")), "ab")
    assert.strictEqual(yield* start(current, add("a"), add("c"), add("b")), "abc")
    assert.match(yield* start(current, add("a"), add("c"), add("d")), /3_step.migration.sql has other statements/)
  }).pipe(Effect.scoped))
