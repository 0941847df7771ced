/** Which writes reveal nothing of another statement's rows. */
import { expect, it } from "@effect/vitest"
import { isBlindInsert, isBlindWrite } from "../../../../src/internal/statements/parsing/blindWrite.ts"

it.each([
  ["INSERT INTO t (changes) VALUES ('select') RETURNING id, id IN (1, 2)", true, true],
  ["UPDATE t SET n = (SELECT max(n) FROM t)", false, true],
  ["INSERT INTO t SELECT * FROM u", false, true],
  ["UPDATE t SET n = n + 1 RETURNING n", false, false],
  ["INSERT INTO t VALUES (1) ON CONFLICT DO UPDATE SET n = n + 1 RETURNING n", false, false],
  ["INSERT INTO t VALUES (1) RETURNING (SELECT count(*) FROM t)", false, false],
  ["INSERT INTO t VALUES (1) RETURNING 5 IN u", false, false],
  ["INSERT INTO t VALUES (last_insert_rowid())", false, false],
  ["INSERT INTO t VALUES (1) RETURNING \"Changes\" ()", false, false],
  ["DELETE FROM t WHERE total_changes() > 0", false, false],
  ["SAVEPOINT a", false, false]
])("%s", (sql, isInsert, isWrite) => expect([isBlindInsert(sql), isBlindWrite(sql)]).toEqual([isInsert, isWrite]))
