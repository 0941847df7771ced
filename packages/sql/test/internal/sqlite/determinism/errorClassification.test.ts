/** These tests provoke the runtime's real errors, whose codes and messages it does not document. */
import { assert, it } from "@effect/vitest"
import { DatabaseSync } from "node:sqlite"
import { SqliteConnection } from "../../../../src/internal/sqlite/connection/sqliteConnection.ts"

const rejectionOf = (fail: (database: DatabaseSync) => unknown) => {
  using database = new DatabaseSync(":memory:")
  using other = new DatabaseSync(":memory:")
  try {
    fail(database)
  } catch (error) {
    return new SqliteConnection(other).rejectionOf(error)
  }
  return assert.fail("nothing has failed")
}

it("a full disk, a failed allocation and a closed database reject no statement", () => {
  const fill = (database: DatabaseSync) => {
    database.exec("PRAGMA max_page_count = 1")
    database.prepare("CREATE TABLE t (a)").run()
  }
  const close = (database: DatabaseSync) => {
    database.close()
    database.prepare("SELECT 1")
  }
  const allocateInBun = () => {
    throw new RangeError("Out of memory")
  }
  assert.throws(() => rejectionOf(fill), /disk is full/)
  assert.throws(() => rejectionOf(close), /not open/)
  assert.throws(() => rejectionOf(() => new ArrayBuffer(2 ** 52)), RangeError)
  assert.throws(() => rejectionOf(allocateInBun), RangeError)
})

it.each(["Array buffer allocation failed", "Out of memory"])("a trigger may raise the message %s", (message) => {
  const raise = (database: DatabaseSync) => {
    database.exec(
      `CREATE TABLE t (a); CREATE TRIGGER r BEFORE INSERT ON t BEGIN SELECT RAISE(ABORT, '${message}'); END`
    )
    database.prepare("INSERT INTO t VALUES (1)").run()
  }
  assert.deepStrictEqual(rejectionOf(raise), { errcode: 1811, message })
})

it("the runtime's own rejections keep their messages, which enter the digest of a transaction", () => {
  assert.deepStrictEqual(rejectionOf((database) => database.prepare("SELECT 9007199254740993").get()), {
    errcode: 1,
    message: "Value is too large to be represented as a JavaScript number: 9007199254740993"
  })
  assert.deepStrictEqual(rejectionOf((database) => database.prepare("SELECT ?").get(1, 2)), {
    errcode: 25,
    message: "column index out of range"
  })
})
