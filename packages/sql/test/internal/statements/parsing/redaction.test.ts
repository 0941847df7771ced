/** The removal of values from logged SQL. */
import { assert, describe, it } from "@effect/vitest"
import { DatabaseSync } from "node:sqlite"
import { maxLength, maxScanned, outline, redact } from "../../../../src/internal/statements/parsing/redaction.ts"

const strings = ["'secret'", "'it''s -- a /* secret'", "'a\n\"secret'", "''", "x'5ec2e7'", "X'5EC2E7'"]
const numbers = ["42", "4_200", "0x5EC2", "4.2", ".42", "42.", "4.e2", "4.2e-7", "4E+27"]
const literals = [...strings, ...numbers, "TRUE", "false"]

describe("redact", () => {
  it("returns the same text for all literals that SQLite accepts", () => {
    const database = new DatabaseSync(":memory:")
    database.exec("CREATE TABLE t1 (x, \"a b\", true1)")
    const statementOf = (left: string, right: string) =>
      `SELECT ${left},t1.x, "a b", true1 /* ${literals[0]} */\nFROM t1 WHERE x=${right} OR x IN (?, :n) -- secret`
    for (const left of literals) {
      for (const right of literals) {
        database.prepare(statementOf(left, right))
        assert.strictEqual(
          redact(statementOf(left, right)),
          `SELECT ?,t1.x, "a b", true1 FROM t1 WHERE x=? OR x IN (?, :n)`
        )
      }
    }
    database.close()
  })

  it("shows no part of a literal or a comment at which a long statement is cut", () => {
    for (const value of [...strings, ...numbers, "/* secret */", "-- secret"]) {
      for (let kept = 0; kept < value.length; kept++) {
        assert.match(redact(`${"SELECT".padEnd(maxScanned - kept)}${value}`), /^SELECT(?: [?xX./-])?…$/)
      }
    }
  })

  it("shortens lists and long statements, and replaces control characters", () => {
    assert.strictEqual(redact(`SELECT a IN (${"7, ".repeat(999)}7) FROM t`), "SELECT a IN (?, …) FROM t")
    assert.lengthOf(redact(`SELECT ${"a, ".repeat(1_000_000)}a`), maxLength)
    assert.strictEqual(
      redact("SELECT 1 AS \"a\n\u001b\u009b\u202e\u2028\ud800\"\0 secret"),
      `SELECT ? AS "a${"\ufffd".repeat(6)}"`
    )
  })

  it("outlines the statements in which SQLite accepts a name as a string", () => {
    assert.strictEqual(redact("CREATE TABLE IF NOT EXISTS t (a DEFAULT \"secret\")"), "CREATE TABLE IF NOT EXISTS t …")
    assert.strictEqual(redact("PRAGMA key = secret"), "PRAGMA key …")
    assert.strictEqual(redact("EXPLAIN ALTER TABLE t ADD a DEFAULT secret"), "EXPLAIN ALTER TABLE t …")
  })
})

describe("outline", () => {
  it.each([
    ["SELECT a FROM \"t\" WHERE a = \"secret\"", "SELECT … FROM \"t\" …"],
    ["update or ignore t set a = secret", "UPDATE OR IGNORE t …"],
    ["SELECT 'O'Brien from secret'", "SELECT …"],
    ["SELECT a IS DISTINCT FROM \"secret\" FROM t", "SELECT … FROM t"],
    ["secret", "…"]
  ])("reduces %s to keywords and a table", (sql, expected) => assert.strictEqual(outline(sql), expected))
})
