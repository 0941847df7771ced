/** To which log a database belongs. */
import { assert, it } from "@effect/vitest"
import type { DatabaseSync } from "node:sqlite"
import { MemoryStore } from "../src/internal/database/memoryStore.ts"
import { OneDatabase } from "./OneDatabase.ts"

it("a database that is given up belongs to no log, whatever is being tried in it", () => {
  const one = new OneDatabase()
  one.database.belongTo(7)
  one.run("CREATE TABLE t (n)")
  one.begin().next("INSERT INTO t VALUES (1)")
  one.database.giveUp()
  assert.strictEqual(one.value("SELECT log FROM effect_raft"), -1)
  one.database.belongTo(7)
  assert.strictEqual(one.value("SELECT log FROM effect_raft"), 7)
  assert.include(String(one.value("SELECT * FROM t")), "no such table")
})

it("a database of another log is closed before its file is deleted", () => {
  const opened: Array<DatabaseSync> = []
  class Home extends MemoryStore {
    override open(): DatabaseSync {
      opened.push(super.open())
      return opened.at(-1)!
    }
    override remove(): void {
      assert.deepStrictEqual(opened.map(({ isOpen }) => isOpen), [false])
    }
  }
  const one = new OneDatabase(new Home())
  one.database.belongTo(7)
  one.run("CREATE TABLE t (n)")
  one.database.belongTo(8)
  assert.deepStrictEqual(opened.map(({ isOpen }) => isOpen), [false, true])
})
