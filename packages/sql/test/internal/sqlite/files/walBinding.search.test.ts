/** Any mix of a database's files from different moments and members has correct rows, or is rejected. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as fs from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { FileReplaced } from "../../../../src/internal/sqlite/files/fileGuard.ts"
import { inspectFile } from "../../../../src/internal/sqlite/files/inspectFile.ts"
import { FileStore } from "../../../../src/internal/sqlite/stores/fileStore.ts"
import { withSource } from "../../../../src/internal/sqlite/transfer/sourceFile.ts"
import { Attachment } from "../../../../src/internal/statements/protocol/attachment.ts"
import { OneDatabase } from "../../../OneDatabase.ts"

const parts = ["", "-wal", "-shm", "-raft-checkpoint"]

/** The content of each part, or undefined if it is missing. */
type Files = ReadonlyArray<Buffer | undefined>

const capture = (file: string): Files =>
  parts.map((part) => fs.existsSync(file + part) ? fs.readFileSync(file + part) : undefined)

const install = (file: string, files: Files): void =>
  parts.forEach((part, at) => {
    fs.rmSync(file + part, { force: true })
    if (files[at] !== undefined) fs.writeFileSync(file + part, files[at])
  })

const query = "SELECT group_concat(id || ':' || n) AS rows FROM t"

/** Runs a member. Returns its files at several moments, and its rows at each applied index. */
const runMember = (file: string, diskId: number, version: 1 | 2 | 4 = 4) => {
  const [moments, rows] = [new Map<string, Files>(), new Map<number, unknown>()]
  let one = new OneDatabase(new FileStore(file), version)
  let { database } = one
  const save = (moment: string) => {
    if (database.applied > 0) rows.set(database.applied, one.value(query))
    moments.set(moment, capture(file))
  }
  // Each row has its own page, so that a later WAL does not repeat an earlier write.
  const write = (moment: string) => {
    const { applied } = database
    // After a restart, the test's log starts again at index 1, and the database skips the entries that it has.
    while (database.applied === applied) one.run(`UPDATE t SET n = n + 1 WHERE id = ${2 + applied % 7}`)
    save(moment)
  }
  database.bindToDisk(diskId)
  one.run("CREATE TABLE t (id INTEGER PRIMARY KEY, n, body)")
  one.run("INSERT INTO t SELECT value, 0, zeroblob(3000) FROM json_each('[1,2,3,4,5,6,7,8]')")
  one.run("DELETE FROM t WHERE id = 1")
  database.checkpoint()
  save("before VACUUM")
  one.apply({ kind: "vacuum" })
  save("after VACUUM")
  database.checkpoint()
  write("before a snapshot install")
  const snapshot = database.serialize()
  database.beginRestore(database.applied)
  database.writeRestore(new Attachment([snapshot]))
  database.finishRestore()
  write("older")
  database.close()
  save("clean stop")
  one = new OneDatabase(new FileStore(file), version)
  database = one.database
  database.bindToDisk(diskId)
  write("current")
  {
    using other = new DatabaseSync(file)
    other.exec("PRAGMA wal_checkpoint(TRUNCATE)")
  }
  write("newer")
  database.close()
  return { moments, rows }
}

it.effect(
  "every mix of files has the rows of its applied index, or is rebuilt",
  () =>
    Effect.map(temporaryDirectory, (directory) => {
      const { moments, rows } = runMember(join(directory, "own.db"), 7)
      moments.set("another member", runMember(join(directory, "other.db"), 8).moments.get("current") ?? [])
      moments.set("missing", [])
      const [file, names] = [join(directory, "mix.db"), [...moments.keys()]]
      const check = (mix: ReadonlyArray<string>) => {
        install(file, mix.map((name, at) => moments.get(name)?.[at]))
        const [found, label] = [inspectFile(file), mix.join(", ")]
        if (mix[0] === "missing") return assert.strictEqual(found.kind, "nothing")
        if (found.kind !== "replica" || found.isCorrupt) {
          assert.isTrue(found.kind === "replica" || found.kind === "foreign" && found.isUnreadable, label)
          return assert.isAbove(new Set(mix).size, 1, `untouched files were rejected: ${label}`)
        }
        // A node refuses to start on a database with another member's disk ID.
        assert.strictEqual(found.log, mix[0] === "another member" ? 8 : 7, label)
        using database = new DatabaseSync(file, { readOnly: true })
        assert.strictEqual(database.prepare(query).get()?.["rows"], rows.get(found.position.index), label)
      }
      for (const main of names.keys()) {
        for (const wal of names.keys()) {
          for (const shm of names.keys()) {
            // This choice covers every combination of any three parts, and every untouched set of files.
            const record = (names.length + wal + shm - main) % names.length
            check([main, wal, shm, record].map((at) => names[at] ?? ""))
          }
        }
      }
    })
)

it.effect.each([[1, 4096], [2, 65536], [4, 512]] as const)(
  "a restarted writer and an import reject only a mismatched WAL, with format version %i and page size %i",
  ([version, pageSize]) =>
    Effect.map(temporaryDirectory, (directory) => {
      const file = join(directory, "own.db")
      {
        using database = new DatabaseSync(file)
        database.exec(`PRAGMA page_size = ${pageSize}; PRAGMA auto_vacuum = FULL`)
      }
      const { moments } = runMember(file, 7, version)
      const restart = (files: Files) => {
        install(file, files)
        const { database } = new OneDatabase(new FileStore(file))
        try {
          database.describe()
        } finally {
          database.close()
        }
      }
      moments.forEach(restart)
      const mix = [moments.get("older")?.[0], moments.get("newer")?.[1]]
      assert.throws(() => restart(mix), FileReplaced)
      install(file, mix)
      assert.throws(() => withSource(file, () => {}), /another copy/)
    })
)
