/** A batch whose replies could exhaust the writer's heap. */
import { assert, it } from "@effect/vitest"
import { batchOf } from "../../../../src/internal/sqlite/database/committedBatch.ts"
import { Database } from "../../../../src/internal/sqlite/database/database.ts"
import { MemoryStore } from "../../../../src/internal/sqlite/stores/memoryStore.ts"
import { encodeV2 } from "../../../../src/internal/statements/protocol/commandCodec.ts"
import { StuckApply } from "../../../../src/internal/workers/stuckApply.ts"
import { command, request } from "../../../OneDatabase.ts"

const batchAt = (first: number, ...statements: ReadonlyArray<string>) =>
  batchOf(statements.map((sql, offset) => ({
    position: { term: 1, index: first + offset },
    payload: encodeV2(command(request(sql)))
  })))

const large = "INSERT INTO t VALUES (NULL) RETURNING zeroblob(10000)"

it.each([
  "INSERT INTO t VALUES (NULL) RETURNING id",
  "INSERT OR ROLLBACK INTO t VALUES (1)",
  "CREATE TABLE other (n)"
])("only large replies beyond the budget are dropped, and the state is unaffected: %s", (last) => {
  const [setup, batch] = [batchAt(1, "CREATE TABLE t (id INTEGER PRIMARY KEY)"), batchAt(2, large, large, large, last)]
  const limited = new Database(new MemoryStore(), { maxReplyBytes: 25_000 })
  const oracle = new Database(new MemoryStore())
  for (const database of [limited, oracle]) database.apply(setup)
  const expected = oracle.apply(batch)
  assert.deepStrictEqual(limited.apply(batch), {
    ...expected,
    results: expected.results.with(2, { alreadyApplied: true })
  })
  assert.strictEqual(limited.outcomeHash(), oracle.outcomeHash())
  assert.deepStrictEqual(limited.read(request("SELECT * FROM t")), oracle.read(request("SELECT * FROM t")))
})

it("a batch that crashes in different entries is stuck until it gets past the last crash", () => {
  const batch = batchAt(1, large, large, large, large)
  const stuck = new StuckApply({ batchOf: () => batch, restartDuring: () => {} }, 1000)
  for (const index of [2, 3]) {
    stuck.onCrash(1, index, "SIGABRT")
    stuck.onProgress(1, 1, 50)
    assert.deepInclude(stuck.current(), { position: { term: 1, index }, isStuck: index === 3 })
  }
  stuck.onProgress(1, 4, 50)
  assert.isFalse(stuck.current()?.isStuck)
})
