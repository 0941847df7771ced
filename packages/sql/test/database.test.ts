/** Binding a database to its log. */
import { assert, it } from "@effect/vitest"
import type { DatabaseSync } from "node:sqlite"
import { MemoryStore } from "../src/internal/database/memoryStore.ts"
import { OneDatabase } from "./OneDatabase.ts"

it("a database marked for discard is unbound from its log, even with an open transaction", () => {
  const one = new OneDatabase()
  one.database.bindToDisk(7)
  one.run("CREATE TABLE t (n)")
  one.begin().execute("INSERT INTO t VALUES (1)")
  one.database.markForDiscard()
  assert.strictEqual(one.value("SELECT log FROM effect_raft"), -1)
  one.database.bindToDisk(7)
  assert.strictEqual(one.value("SELECT log FROM effect_raft"), 7)
  assert.include(String(one.value("SELECT * FROM t")), "no such table")
})

it("a database of a different log is closed before its file is deleted", () => {
  const opened: Array<DatabaseSync> = []
  class ObservedStore extends MemoryStore {
    override open(): DatabaseSync {
      opened.push(super.open())
      return opened.at(-1)!
    }
    override remove(): void {
      assert.deepStrictEqual(opened.map(({ isOpen }) => isOpen), [false])
    }
  }
  const one = new OneDatabase(new ObservedStore())
  one.database.bindToDisk(7)
  one.run("CREATE TABLE t (n)")
  one.database.bindToDisk(8)
  assert.deepStrictEqual(opened.map(({ isOpen }) => isOpen), [false, true])
})
