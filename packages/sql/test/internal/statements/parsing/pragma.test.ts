import { assert, it } from "@effect/vitest"
import { DatabaseSync } from "node:sqlite"
import { isOnInSqlite } from "../../../../src/internal/statements/parsing/pragma.ts"
import { tokensOf } from "../../../../src/internal/statements/parsing/scanner.ts"

// Multiples of 256 are left out, because SQLite reads them as true only from 3.54.
const numbers = "0 1 007 255 257 1.0 0.9 .5 1e+3 0x0 0XA 0x80000001 2147483647 2147483649 99999999999"
  .split(" ").flatMap((each) => [each, `+${each}`, `-${each}`])
const values = [...numbers, "ON", "off", "Yes", "no", "true", "false", "full", "only"]
  .flatMap((each) => [each, `'${each}'`, `"${each}"`, `[${each}]`, `' ${each}'`, `'=${each}'`, `'${each}z'`])

it("reads a boolean pragma argument as SQLite does", () => {
  using database = new DatabaseSync(":memory:")
  for (const assignment of values.flatMap((value) => [`= ${value}`, `== ${value};`, `(${value})`])) {
    const sql = `PRAGMA foreign_keys ${assignment}`
    database.exec(sql)
    const expected = database.prepare("PRAGMA foreign_keys").get()?.["foreign_keys"] === 1
    assert.strictEqual(isOnInSqlite(tokensOf(sql)), expected, sql)
  }
})
