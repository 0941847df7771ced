/** The record of the entry for which a node has already rebuilt its database. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { mayFailEverywhere, removeObsoleteRecord } from "../../../../src/internal/sqlite/database/corruptEntry.ts"

it.live("a rebuild under an earlier log does not prevent a rebuild under a new log", () =>
  Effect.gen(function*() {
    const file = `${yield* temporaryDirectory}/app.db`
    const error = Object.assign(new Error("malformed"), { errcode: 11 })
    for (const diskId of [1, 2]) {
      const database = new DatabaseSync(file)
      database.exec(`CREATE TABLE effect_raft AS SELECT 0 AS id, ${diskId} AS log;
        CREATE TABLE t (v UNIQUE); INSERT INTO t VALUES ('needle')`)
      database.close()
      writeFileSync(file, readFileSync(file, "latin1").replace("needle", "noodle"), "latin1")
      assert.isFalse(mayFailEverywhere(error, file, 5))
      assert.isTrue(mayFailEverywhere(error, file, 5))
      rmSync(file)
    }
  }).pipe(Effect.scoped))

it.effect("the record is removed only after a later entry was applied", () =>
  Effect.map(temporaryDirectory, (directory) => {
    const file = `${directory}/app.db`
    writeFileSync(`${file}-raft-failed`, "5 1")
    for (const applied of [4, 5, 6, 7]) {
      removeObsoleteRecord(file, applied)
      assert.strictEqual(existsSync(`${file}-raft-failed`), applied <= 5)
    }
  }))
