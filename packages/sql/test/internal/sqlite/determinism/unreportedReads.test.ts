/** Compares the text rule with the tables that SQLite's bytecode opens. */
import { assert, it } from "@effect/vitest"
import { DatabaseSync } from "node:sqlite"
import { localReadDenial } from "../../../../src/internal/sqlite/determinism/unreportedReads.ts"

const columns = ["1", "1.", "DISTINCT 1.", "DISTINCT .1", "1., 'effect_raft'", "1 IS NOT DISTINCT FROM 'effect_raft'"]
const sources = [
  "% JOIN t USING (log)",
  "t NATURAL JOIN %",
  "(t, %) NATURAL JOIN t AS b",
  "(SELECT 1 WHERE 1), % NATURAL JOIN t",
  "(VALUES (1), ('effect_raft')), % NATURAL JOIN t",
  "t JOIN t AS b ON 1., % USING (log)",
  "t JOIN t AS b ON 1 IS DISTINCT FROM max(1, 'effect_raft'), % USING (log)",
  "t AS window, % USING (log) ORDER BY 1, 'effect_raft'",
  "t WHERE 1 IN (1, 'effect_raft', (SELECT 1 FROM t, % USING (log)))"
]
const names = ["%", "'%'", "main.%", "(('main' . [%]))", " \v%", "/**/\ufeff%"]

it.each(["effect_raft", "other"])("a join with %s is rejected exactly if it opens the node's own table", (table) => {
  const database = new DatabaseSync(":memory:")
  database.exec("CREATE TABLE effect_raft (log); CREATE TABLE other (log); CREATE TABLE t (log)")
  const check = (sql: string) => {
    const opens = database.prepare(`EXPLAIN ${sql}`).all().some(({ opcode, p2 }) => opcode === "OpenRead" && p2 === 2)
    assert.strictEqual(localReadDenial(sql) !== undefined, opens, sql)
  }
  for (const column of columns) {
    for (const source of sources) {
      for (const name of names) check(`SELECT ${column} FROM ${source.replace("%", name.replace("%", table))}`)
    }
  }
  for (const parameter of ["#delete", "$a(')", ":a::(--)", "@::a(')"]) {
    check(`SELECT ${parameter} FROM ${table} NATURAL JOIN t`)
  }
  check(`UPDATE t SET log = 1 FROM t AS b, ${table} USING (log) RETURNING 1, 'effect_raft'`)
  database.close()
})
