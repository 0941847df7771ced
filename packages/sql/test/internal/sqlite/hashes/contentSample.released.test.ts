/** Members of different releases compare their samples, so the hashes must not change. */
import { assert, it } from "@effect/vitest"
import { hash } from "node:crypto"
import { command, OneDatabase, request } from "../../../OneDatabase.ts"

const rows = (values: string) =>
  `WITH RECURSIVE n(id) AS (SELECT 0 UNION ALL SELECT id + 1 FROM n WHERE id < 150) SELECT ${values} FROM n`

const tables = Object.entries({
  "effect_raft_1 INTEGER PRIMARY KEY, a": "id, id * 0.5",
  "__proto__ INTEGER PRIMARY KEY, a": "-id, x'00'",
  "\"7\" INTEGER PRIMARY KEY, \"2\"": "id, NULL",
  "id INTEGER PRIMARY KEY, a": "(1 << 62) + id * 77, char(228)",
  "rowid TEXT, a": "id, id",
  "id, a": "id, zeroblob(9000 + 60 * id)"
})

const script = [
  ...tables.flatMap((
    [columns, values],
    at
  ) => [`CREATE TABLE t${at} (${columns})`, `INSERT INTO t${at} ${rows(values)}`]),
  "DROP TABLE t5",
  "ALTER TABLE t3 RENAME id TO k",
  "ALTER TABLE t0 ADD b DEFAULT 3",
  "CREATE VIRTUAL TABLE f USING fts5(a)",
  `INSERT INTO f ${rows("'w' || id")}`,
  "CREATE VIRTUAL TABLE r USING rtree(id, a, b)",
  `INSERT INTO r ${rows("id, id, id + 1")}`
]

const samplesAt = (version: 1 | 2 | 5): string => {
  const one = new OneDatabase(undefined, version)
  // Twenty commands span two seconds, so each state is sampled twice.
  const idle = Array.from({ length: 20 }, () => command())
  const samples = script.map((sql) => one.applied([command(request(sql)), ...idle]).sampled?.hash)
  return hash("sha256", samples.join()).slice(0, 16)
}

it("samples of unusual tables equal those of 0.8.0", () => {
  assert.deepStrictEqual(
    [samplesAt(1), samplesAt(2), samplesAt(5)],
    ["06cf10fadcb7872f", "bf0a229006183cb8", "60b915cb603f4901"]
  )
})
