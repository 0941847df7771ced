/** Node retains the arguments and results of JavaScript SQL functions until the write ends. */
import { assert, it } from "@effect/vitest"
import { spawnSync } from "node:child_process"

it.each([
  ["REPLACE INTO t (id, n, at) SELECT i, i, 0 FROM source", 400_000, false],
  ["INSERT INTO t (n) SELECT i FROM source", 600_000, false],
  ["INSERT INTO t (at) SELECT strftime(hex(zeroblob(120)) || '%F', i, 'unixepoch') FROM source", 100_000, false],
  ["INSERT INTO t (n) SELECT 'a' || i FROM source", 60_000, true]
])("%s writes %i rows in a small heap (checked: %s)", (sql, rows, isChecked) => {
  const program = `
    import { command, OneDatabase, request } from ${
      JSON.stringify(new URL("../../../OneDatabase.ts", import.meta.url).href)
    }
    const one = new OneDatabase(undefined, 4)
    one.run(
      "CREATE TABLE t (id INTEGER PRIMARY KEY, n UNIQUE, at DEFAULT CURRENT_TIMESTAMP)",
      "CREATE VIEW source AS WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ${rows}) SELECT i FROM n"
    )
    one.apply({ ...command(request("${sql}")), isChecked: ${isChecked} })
    console.log(String(one.value("SELECT count(*) FROM t")))`
  const args = ["--max-old-space-size=40", "--max-semi-space-size=2", "--input-type=module", "--eval", program]
  const { stderr, stdout } = spawnSync(process.execPath, args, { encoding: "utf8" })
  assert.strictEqual(Number(stdout), rows, stderr)
})
