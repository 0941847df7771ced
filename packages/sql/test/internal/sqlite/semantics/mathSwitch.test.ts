/** A database switches to the portable math functions, except those that its rows depend on. */
import { assert, it } from "@effect/vitest"
import { DatabaseSync } from "node:sqlite"
import { AppliedIndex } from "../../../../src/internal/sqlite/connection/appliedIndex.ts"
import { SqliteConnection } from "../../../../src/internal/sqlite/connection/sqliteConnection.ts"
import { portableMath } from "../../../../src/internal/sqlite/determinism/portableMath.ts"
import { mathFunctions } from "../../../../src/internal/sqlite/determinism/sqlFunctions.ts"
import { portableFunctions } from "../../../../src/internal/sqlite/semantics/mathSwitch.ts"
import { addInternalTables } from "../../../../src/internal/sqlite/transfer/internalTables.ts"

const schema = `CREATE TABLE t (x CHECK ("SIN"(x) < 2), y AS (exp(x)), cos DEFAULT (tan(1)));
  CREATE INDEX i ON t (y, power(x, 1.8)) WHERE ln(x) > 0;
  CREATE VIEW v AS SELECT sinh(x) FROM t`

const kept = (database: DatabaseSync) =>
  mathFunctions.filter((name) => !portableFunctions(database).includes(name)).sort()

it("keeps the results of indexes, generated columns and CHECKs", () => {
  const database = new DatabaseSync(":memory:")
  const connection = new SqliteConnection(database)
  new AppliedIndex(connection).persist()
  connection.upgrade(4)
  const values = Array.from({ length: 500 }, (_, n) => n / 97)
  database.exec(`${schema}; INSERT INTO t (x) VALUES (${values.join("), (")})`)
  const column = (from: SqliteConnection, sql: string) =>
    from.rowsOf(`SELECT ${sql} AS v FROM t`).map(({ v }) => Number(v))
  const stored = column(connection, "x")
  assert.deepStrictEqual(column(connection, "sinh(x)"), stored.map(Math.sinh))
  assert.isUndefined(connection.upgrade(5))
  assert.deepStrictEqual(column(connection, "sinh(x)"), stored.map(portableMath.sinh))
  const reopened = new SqliteConnection(database)
  assert.deepStrictEqual(kept(database), ["exp", "ln", "pow", "power", "sin"])
  assert.deepStrictEqual(column(reopened, "sinh(x)"), stored.map(portableMath.sinh))
  assert.deepStrictEqual(column(reopened, "y"), stored.map(Math.exp))
  assert.strictEqual(reopened.rowsOf("PRAGMA integrity_check")[0]?.["integrity_check"], "ok")
})

it("an import switches every function, permanently", () => {
  const database = new DatabaseSync(":memory:")
  database.exec(schema)
  addInternalTables(database, { term: 1, index: 1 })
  assert.isUndefined(new SqliteConnection(database).upgrade(5))
  assert.deepStrictEqual(kept(database), [])
})
