/** How often SQLite executes a transaction's statements, and which writes count as a change of query costs. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import { vi } from "vitest"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { SqliteConnection } from "../../../../src/internal/sqlite/connection/sqliteConnection.ts"
import { FileStore } from "../../../../src/internal/sqlite/stores/fileStore.ts"
import type { Step } from "../../../../src/internal/statements/protocol/statement.ts"
import { command, OneDatabase, request } from "../../../OneDatabase.ts"

const insert = "INSERT INTO t (n) VALUES (1)"

/** Two members. The first one runs a transaction whose statements have lazy row IDs, as those of an ORM do. */
const begin = () => {
  const [own, other] = [new OneDatabase(undefined, 5), new OneDatabase(undefined, 5)]
  const run = (sql: string) => [own, other].forEach((each) => each.run(sql))
  run("CREATE TABLE t (id INTEGER PRIMARY KEY, n)")
  run(insert)
  const state = { steps: new Array<Step>(), base: 0, ignoresForeignKeys: false }
  /** Returns whether the caller may skip the commit's reply. */
  const execute = (sql: string, id = 1): boolean => {
    const sent = { ...request(sql), form: "raw", defersRowId: true } as const
    const executed = own.database.execute(id, state, sent)
    assert("outcome" in executed)
    state.steps.push({ ...sent, resultDigest: executed.resultDigest })
    state.base = executed.base
    return executed.isFinal
  }
  /** Checks that the members agree, and returns how many statements each has executed. */
  const commit = () => {
    using spy = vi.spyOn(SqliteConnection.prototype, "run")
    const [replies, count] = [own.apply(state), spy.mock.calls.length]
    assert.deepStrictEqual(replies, other.apply(state))
    assert.strictEqual(own.database.outcomeHash(), other.database.outcomeHash())
    return [count, spy.mock.calls.length - count]
  }
  return { commit, execute, own, run, state }
}

it.each([
  [2, ["SELECT * FROM t", insert, "UPDATE t SET n = 2"]],
  [2, ["UPDATE t SET n = 2", `${insert} RETURNING id`]],
  [2, ["INSERT INTO t VALUES (7, 1), (1, 1)", "DELETE FROM t"]],
  [5, ["SAVEPOINT s", insert, "ROLLBACK TO s", "RELEASE s", insert]]
])("only the other members execute the %i writes of %j at the commit", (writes, statements) => {
  const { commit, execute } = begin()
  for (const sql of statements) assert.isTrue(execute(sql))
  assert.deepStrictEqual(commit(), [0, writes])
})

it("the caller needs the commit's reply only if a replay has changed a row ID", () => {
  const { commit, execute, own, run } = begin()
  execute(insert)
  run("UPDATE t SET n = 2")
  assert.isTrue(execute(insert))
  run(insert)
  assert.isFalse(execute(insert))
  own.read("SELECT 1")
  assert.isFalse(execute(insert))
  assert.deepStrictEqual(commit(), [0, 4])
})

it("the caller needs the commit's reply if another process has assigned its row IDs", () => {
  const { commit, execute } = begin()
  execute(insert)
  assert.isFalse(execute(insert, 2))
  assert.deepStrictEqual(commit(), [0, 2])
})

it.each([[insert, "", 1], ["INSERT INTO t VALUES (1, 1)", "#1", 2]])(
  "members agree if a client sends the wrong kind of digest for %s",
  (sql, resultDigest, id) => {
    const { commit, execute, state } = begin()
    execute(sql)
    state.steps = state.steps.map((step) => ({ ...step, resultDigest }))
    execute(insert, id)
    assert.notInclude(commit(), 0)
  }
)

it.effect("a slow write changes the costs of queries only if it writes much", () =>
  Effect.map(temporaryDirectory, (directory) => {
    let time = 0
    const one = new OneDatabase(new FileStore(join(directory, "app.db")), 5, { now: () => time += 5 })
    const changesCosts = (bytes: number) =>
      one.applied([command(request("INSERT INTO t VALUES (zeroblob(?))", bytes))]).hasChangedCosts === true
    one.run("CREATE TABLE t (body)")
    // The WAL restarts after the second write.
    assert.deepStrictEqual([10, 5e6, 2e6, 10].map(changesCosts), [false, true, true, false])
    one.database.close()
  }))
