/** Tests the WAL of a SQLite file, read-only views, and reopening. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { readFileSync, statSync, writeFileSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { isLocked } from "../../../src/internal/disk/lockFile.ts"
import { Connection } from "../../../src/internal/sqlite/connection.ts"
import { lockOf } from "../../../src/internal/sqlite/databaseFiles.ts"
import { ReadOnlyView } from "../../../src/internal/sqlite/readOnlyView.ts"
import * as WalCheck from "../../../src/internal/sqlite/walCheck.ts"
import { patched } from "../../PatchedSystem.ts"
import { journalOf, newFile } from "../../sqliteFile.ts"

const insert = (size: number) => ({ sql: `INSERT INTO letters VALUES (zeroblob(${size}))`, values: [] })

/** A database with a table. The scope closes it. */
const withTable = Effect.gen(function*() {
  const file = yield* newFile
  const connection = yield* Effect.acquireRelease(
    Effect.sync(() => Connection.open(file, 1)),
    (each) => Effect.sync(() => each.close())
  )
  connection.run([{ sql: "CREATE TABLE letters (bytes)", values: [] }])
  return { file, connection }
})

it.effect("the WAL is fsynced if SQLite cannot checkpoint all of it", () =>
  Effect.gen(function*() {
    const { connection, file } = yield* withTable
    const synced: Array<number> = []
    const closed: Array<number> = []
    yield* patched(({ closeSync, fsyncSync }) => ({
      fsyncSync: (descriptor: number) => {
        synced.push(descriptor)
        fsyncSync(descriptor)
      },
      closeSync: (descriptor: number) => {
        closed.push(descriptor)
        closeSync(descriptor)
      }
    }))

    connection.makeDurable(true)
    assert.lengthOf(synced, 1)

    // The reader pins the old pages.
    const reader = new DatabaseSync(file, { readOnly: true })
    reader.exec("BEGIN; SELECT * FROM letters")
    connection.run([insert(10_000)])
    connection.makeDurable(false)
    assert.lengthOf(synced, 2)

    reader.close()
    connection.makeDurable(false)
    assert.lengthOf(synced, 2)
    assert.deepStrictEqual(closed, synced)
  }))

it.effect("the WAL releases the space of a large transaction", () =>
  Effect.gen(function*() {
    const { connection, file } = yield* withTable
    connection.run([insert(24_000_000)])
    assert.isAbove(statSync(journalOf(file)).size, 24_000_000)

    connection.makeDurable(false)
    connection.run([insert(10)])

    assert.isAtMost(statSync(journalOf(file)).size, 16 * 1024 * 1024)
  }))

it.effect("the WAL is closed after it is checked", () =>
  Effect.gen(function*() {
    const { file } = yield* withTable
    const open = new Set<number>()
    yield* patched(({ closeSync, openSync }) => ({
      openSync: (path: string, flags: string) => {
        const descriptor = openSync(path, flags)
        open.add(descriptor)
        return descriptor
      },
      closeSync: (descriptor: number) => {
        open.delete(descriptor)
        closeSync(descriptor)
      }
    }))

    assert.isTrue(WalCheck.examine(journalOf(file)).hasTransactions)

    assert.strictEqual(open.size, 0)
  }))

it.effect("the WAL may lack any page of the last transaction, but none of an earlier one", () =>
  Effect.gen(function*() {
    const { connection, file } = yield* withTable
    const journal = journalOf(file)
    const begin = statSync(journal).size
    connection.run([insert(20_000)])
    const end = statSync(journal).size
    const frame = 24 + 4096
    assert.isAbove(end - begin, 3 * frame)
    const damageWithout = (offset: number) => {
      const bytes = readFileSync(journal).fill(7, offset + 24, offset + frame)
      writeFileSync(`${journal}-copy`, bytes)
      return WalCheck.examine(`${journal}-copy`).damage
    }

    for (let offset = begin; offset < end; offset += frame) assert.isUndefined(damageWithout(offset))
    connection.run([insert(10)])
    for (let offset = begin; offset < end; offset += frame) assert.strictEqual(damageWithout(offset), offset)
  }))

it.effect("a view shows a database as it was when the view was opened", () =>
  Effect.gen(function*() {
    const { connection, file } = yield* withTable
    const view = yield* Effect.acquireRelease(
      Effect.sync(() => new ReadOnlyView(file)),
      (each) => Effect.sync(() => each.close())
    )

    connection.run([insert(10)])

    assert.deepStrictEqual(view.run([{ sql: "SELECT 1 FROM letters", values: [] }]), [[]])
  }))

it.effect("a database can be reopened after it is closed", () =>
  Effect.gen(function*() {
    const file = yield* newFile

    Connection.open(file, 1).close()
    Connection.open(file, 1).close()

    assert.isFalse(isLocked(lockOf(file)))
  }))
