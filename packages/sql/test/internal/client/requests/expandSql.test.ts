import { expect, it } from "vitest"
import { expand } from "../../../../src/internal/client/requests/expandSql.ts"

it.each<[string, Array<unknown>, string]>([
  ["UPDATE t SET a = ?, b = ?", [1], "2"],
  ["UPDATE t SET a = ?, b = ?;", [1], "2"],
  ["DELETE FROM t WHERE a = ?", [], "1"],
  ["DELETE FROM t WHERE a = :a", [], ":a"],
  ["SELECT ?2", [1], "2"],
  ["SELECT $1, $2", [1], "$2"],
  ["SELECT :a, @b", [{ a: 1 }], "@b"],
  ["SELECT :a", [{}], ":a"],
  ["SELECT :a, ?", [{ a: 1 }], "2"],
  ["SELECT ?; SELECT ?", [1], "2"],
  ["SELECT 1; CREATE TABLE u AS SELECT ?", [], "1"]
])("%s is refused with the values %j", (sql, params, missing) => {
  expect(expand(sql, params)).toBe(`parameter ${missing} has no value. To bind NULL, pass null`)
})

it.each<[string, Array<unknown>]>([
  ["SELECT ?, ?", [1, null]],
  ["SELECT ?1, ?1", [1]],
  [`SELECT '?', "a:b", [@c], a$b, ? -- ?`, [1]],
  ["SELECT '12:00' /* :a */", []],
  ["EXPLAIN QUERY PLAN SELECT * FROM t WHERE a = ? AND b = :b", []],
  ["CREATE VIRTUAL TABLE v USING fts4(a, tokenize=unicode61 $a)", []]
])("%s is unchanged with the values %j", (sql, params) => {
  expect(expand(sql, params)).toEqual([{ sql, params }])
})
