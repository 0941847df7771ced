/** Bit flips in the bytes from which a node reads a file's owner and applied index. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { Database } from "../../../../src/internal/sqlite/database/database.ts"
import { inspectFile } from "../../../../src/internal/sqlite/files/inspectFile.ts"
import { FileStore } from "../../../../src/internal/sqlite/stores/fileStore.ts"
import { exec } from "../../../plainFiles.ts"
import { startMember } from "../../../singleMember.ts"

it.live(
  "no bit flip makes a database appear empty, changes its position, or fails the inspection",
  () =>
    Effect.gen(function*() {
      const file = join(yield* temporaryDirectory, "app.db")
      yield* Effect.scoped(Effect.flatMap(startMember({ file }), (sql) => sql`CREATE TABLE t AS SELECT 1`))
      const intact = readFileSync(file)
      const afterFlip = (at: number, bit: number) => {
        writeFileSync(file, intact.with(at, intact.readUInt8(at) ^ 1 << bit), { flag: "r+" })
        return inspectFile(file)
      }
      const range = (from: number, length: number) => Array.from({ length }, (_, at) => from + at)
      // The row and the page header of the internal table, then the file header and the page header of the schema.
      for (const at of [...range(4096 + intact.readUInt16BE(4096 + 8), 20), ...range(4096, 10), ...range(0, 110)]) {
        for (const bit of range(0, 8)) {
          assert.notStrictEqual(afterFlip(at, bit).kind, "nothing", `byte ${at}, bit ${bit}`)
        }
      }
      writeFileSync(file, intact)
      const original = inspectFile(file)
      assert(original.kind === "replica")
      // The term and the index are the first values after the cell's size, its row ID and the record header.
      const header = 4096 + intact.readUInt16BE(4096 + 8) + 2
      for (const at of range(header + intact.readUInt8(header), 3)) {
        for (const found of range(0, 8).map((bit) => afterFlip(at, bit))) {
          if (found.kind === "replica") assert.deepStrictEqual(found.position, original.position)
        }
      }
      // SQLite would open this file read-only.
      assert.propertyVal(afterFlip(18, 2), "isUnreadable", true)
    })
)

it.live.each([
  "position = position + 2",
  // A flip in the record header can shift the values, so that the checksum appears absent.
  "position = position + 2, format = outcomes, outcomes = unverified, unverified = NULL"
])("the inspection and a restarted writer reject a corrupt position: %s", (change) =>
  Effect.gen(function*() {
    const file = join(yield* temporaryDirectory, "app.db")
    yield* Effect.scoped(Effect.flatMap(startMember({ file }), (sql) => sql`CREATE TABLE t AS SELECT 1`))
    const restartWriter = () => {
      const database = new Database(new FileStore(file))
      try {
        database.assertApplied(1)
      } finally {
        database.close()
      }
    }
    restartWriter()
    exec(file, `UPDATE effect_raft SET ${change}`)
    assert.throws(restartWriter, /is corrupt/)
    assert.propertyVal(inspectFile(file), "isUnreadable", true)
  }))

it.live("a node rejects a database of format version 3, and leaves it unchanged", () =>
  Effect.gen(function*() {
    const file = join(yield* temporaryDirectory, "app.db")
    yield* Effect.scoped(Effect.flatMap(startMember({ file }), (sql) => sql`CREATE TABLE t AS SELECT 1`))
    exec(
      file,
      "ALTER TABLE effect_raft DROP COLUMN runtimes; ALTER TABLE effect_raft DROP COLUMN version4; UPDATE effect_raft SET version = 3"
    )
    const before = readFileSync(file)
    const error = yield* Effect.flip(Effect.scoped(startMember({ file })))
    assert.match(error.message, /format version 3.*Run 0\.5\.0/)
    assert.isTrue(before.equals(readFileSync(file)))
  }))
