/** The file guard after an upgrade, if the older version had installed a snapshot. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { copyFileSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { FileGuard } from "../../../../src/internal/sqlite/files/fileGuard.ts"

const create = (file: string, log: number): void => {
  const database = new DatabaseSync(file)
  database.exec(`
    PRAGMA journal_mode = WAL;
    CREATE TABLE effect_raft (id INTEGER PRIMARY KEY, term INTEGER, position INTEGER, log INTEGER);
    INSERT INTO effect_raft VALUES (0, 1, 5, ${log})`)
  database.close()
}

/** An older version installs a snapshot with the sender's disk ID, and writes its own to the WAL. */
const afterOlderInstall = Effect.gen(function*() {
  const directory = yield* temporaryDirectory
  const file = join(directory, "app.db")
  create(file, 100)
  const database = new DatabaseSync(file)
  database.exec("UPDATE effect_raft SET log = 200")
  const guard = new FileGuard(file, database)
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      database.close()
      guard.close()
    })
  )
  const overwrite = (log: number) => {
    const other = join(directory, "other.db")
    create(other, log)
    copyFileSync(other, file)
  }
  // File times may be too coarse to differ.
  const check = () => {
    guard.stamp = { ...guard.stamp, modifiedAt: 0 }
    guard.check()
  }
  return { check, overwrite, checkpoint: () => database.exec("PRAGMA wal_checkpoint") }
})

describe("FileGuard, if only the WAL has the node's disk ID", () => {
  it.live("accepts the checkpoint that stores it, and then no longer the sender's", () =>
    Effect.map(afterOlderInstall, ({ check, checkpoint, overwrite }) => {
      check()
      checkpoint()
      check()
      overwrite(100)
      assert.throws(check, "was overwritten")
    }))

  it.live("detects a copy of a third node's file", () =>
    Effect.map(afterOlderInstall, ({ check, overwrite }) => {
      overwrite(300)
      assert.throws(check, "was overwritten")
    }))
})
