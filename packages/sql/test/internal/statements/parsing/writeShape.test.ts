/** Writes as people and ORMs spell them. */
import { expect, it } from "@effect/vitest"
import {
  appends,
  changedTableOf,
  isIdempotent,
  overwrites
} from "../../../../src/internal/statements/parsing/writeShape.ts"

it.each([
  [`update "t" set "a" = ?, "b c" = ? where "t"."id" = ?`, true, true],
  [`insert into "t" ("a") values (?) on conflict ("a") do update set "b" = "excluded"."b"`, true, true],
  ["UPDATE OR IGNORE main.T SET a = 1, b = b + 1", false, false],
  ["UPDATE t SET a = b, b = a", false, false],
  [`update "t" set "previous" = "t"."a", "a" = ?`, false, false],
  ["UPDATE t SET n = -n", false, false],
  ["UPDATE t SET a = -1.5, b = 'it''s', c = NULL, d = CURRENT_TIMESTAMP, e = :e", true, true],
  ["UPDATE t SET a = json_insert(a, '$[#]', ?)", false, false],
  ["INSERT INTO t VALUES (?) ON CONFLICT DO NOTHING", false, true],
  ["INSERT INTO t VALUES (' do nothing ')", false, false],
  ["DELETE FROM [t] WHERE id = ?", false, true],
  ["DELETE FROM t WHERE id = (SELECT min(id) FROM t)", false, false],
  ["WITH u AS (SELECT 1) INSERT INTO t SELECT * FROM u", false, false]
])("classifies %s", (sql, ...expected) => {
  expect([changedTableOf(sql), overwrites(sql), isIdempotent(sql)]).toEqual(["t", ...expected])
})

it.each([
  ["INSERT INTO t VALUES (' do update ')", true],
  ["INSERT INTO t VALUES (1) ON CONFLICT DO UPDATE SET n = 1", false],
  ["INSERT OR REPLACE INTO t VALUES (1)", false]
])("decides whether %s only adds rows", (sql, expected) => {
  expect(appends(sql)).toBe(expected)
})
