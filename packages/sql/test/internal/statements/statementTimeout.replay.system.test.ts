/** The statement timeout during the replay of a transaction, in a real writer process. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import { temporaryDirectory } from "../../../../../test/fixtures/temporaryDirectory.ts"
import { OptimisticExecution } from "../../../src/internal/member/transactions/optimisticExecution.ts"
import { Transaction } from "../../../src/internal/statements/backend.ts"
import { StatementTimeout } from "../../../src/internal/statements/statementTimeout.ts"
import * as Writer from "../../../src/internal/workers/writer.ts"
import { request } from "../../OneDatabase.ts"
import { endless } from "../../runaway.ts"

const insert = (count: number) =>
  `INSERT INTO t WITH c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT ${count}) SELECT count(*) FROM c`

const begin = Effect.gen(function*() {
  const writer = yield* Writer.open(join(yield* temporaryDirectory, "n1.db"), 60_000)
  const [execution, transaction] = [new OptimisticExecution(writer.call, 1e6), new Transaction(false)]
  yield* execution.execute(transaction, request("CREATE TABLE t (n)"))
  return { execution, transaction }
})

it.live("each replayed statement has its own timeout", () =>
  Effect.gen(function*() {
    const { execution, transaction } = yield* begin
    // As after a failover, the member does not know how long these statements took.
    const checkWith = (statements: ReadonlyArray<string>) => {
      transaction.steps.splice(1, Infinity, ...statements.map((sql) => ({ ...request(sql), resultDigest: "d" })))
      const check = Effect.andThen(execution.forget(transaction), execution.check(transaction))
      return Effect.provideService(check, StatementTimeout, 1000)
    }
    yield* checkWith(Array.from({ length: 500 }, () => insert(30_000)))
    assert.include((yield* Effect.flip(checkWith([`INSERT INTO t ${endless}`]))).message, "cancelled after")
  }).pipe(Effect.scoped))

it.live("a statement that had a longer timeout can be replayed under a shorter one", () =>
  Effect.gen(function*() {
    const { execution, transaction } = yield* begin
    yield* execution.execute(transaction, request(insert(6e6)))
    yield* execution.forget(transaction)
    yield* Effect.provideService(execution.check(transaction), StatementTimeout, 400)
  }).pipe(Effect.scoped))
