/** The rows of writes as people and ORMs spell them. */
import { expect, it } from "@effect/vitest"
import { clausesOf, directionOf, rowsOf } from "../../../../src/internal/statements/parsing/writtenRows.ts"

const table = { columns: ["id", "name", "n"], keys: [["id"], ["name"]] }

it.each([
  [`update "t" set "n" = ? where ("t"."id" = ? and "t"."n" > ?)`, [5, 1, 9], "id = 1"],
  ["UPDATE t SET n = ?2 WHERE name = ?1 RETURNING n", ["Ann", 5], "name = 'Ann'"],
  ["UPDATE t SET n = :n WHERE n < :n AND id = :id;", [5, 1], "id = 1"],
  ["UPDATE t SET n = 1 WHERE id = 1 AND n = 0 OR n = 2.5", [], "id = 1 and n = 0 or n = 2 . 5"],
  ["DELETE FROM t WHERE n <= 100", [], "n <"],
  [
    `insert into "t" ("id", "name") values (?, ?) on conflict ("t"."name") do update set "n" = ?`,
    [1, "A", 2],
    "name = 'A'"
  ],
  ["REPLACE INTO main.t VALUES (1, 'A', 0), (NULL, 'B', 0)", [], "id = 1 or name = 'B'"],
  ["INSERT OR IGNORE INTO t (id, name) VALUES (?, hex(randomblob(8)))", [null], undefined],
  ["INSERT OR IGNORE INTO t DEFAULT VALUES", [], undefined]
])("identifies the rows of %s", (sql, params, expected) => {
  expect(rowsOf(clausesOf({ sql, params }), table)).toBe(expected)
})

it.each([[`"t"."n" + ?`, 1, "up"], ["n + ?", -1, "down"], ["n - ?", 1.5, "down"], ["? - n", 1, "toggle"]])(
  "finds the direction of %s with %d",
  (value, param, expected) => {
    const { assignments } = clausesOf({ sql: `UPDATE t SET n = ${value}`, params: [param] })
    expect(directionOf("n", assignments.get("n") ?? [])).toBe(expected)
  }
)
