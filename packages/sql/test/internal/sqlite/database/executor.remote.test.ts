/** A member reuses its own execution of a remote client's transaction, and still deduplicates the commit. */
import { assert, it } from "@effect/vitest"
import { vi } from "vitest"
import { SqliteConnection } from "../../../../src/internal/sqlite/connection/sqliteConnection.ts"
import type { Command, Request, Step } from "../../../../src/internal/statements/protocol/statement.ts"
import { command, OneDatabase, request } from "../../../OneDatabase.ts"

const insert = "INSERT INTO t (n) VALUES (1)"
const lazy = (sql: string): Request => ({ ...request(sql), form: "raw", defersRowId: true })

/** Two members, of which only the first executes transactions before their commit. */
const setUp = (version: 2 | 5 = 5) => {
  const [own, other] = [new OneDatabase(undefined, version), new OneDatabase(undefined, version)]
  let lastId = 0
  const execute = (requests: ReadonlyArray<Request>, id: string): Command => {
    const state = { steps: new Array<Step>(), base: 0, ignoresForeignKeys: false }
    lastId++
    for (const each of requests) {
      const executed = own.database.execute(lastId, state, each)
      assert("outcome" in executed)
      state.steps.push({ ...each, resultDigest: executed.resultDigest })
      state.base = executed.base
    }
    return { ...state, id }
  }
  /** Checks that the members agree, and returns how many statements the first one has executed. */
  const commit = (sent: Command): number => {
    using spy = vi.spyOn(SqliteConnection.prototype, "run")
    const [replies, count] = [own.apply(sent), spy.mock.calls.length]
    assert.deepStrictEqual(replies, other.apply(sent))
    assert.strictEqual(own.database.outcomeHash(), other.database.outcomeHash())
    return count
  }
  const assertSameTables = () => {
    for (const table of ["t", "effect_raft_commits", "effect_raft_replies"]) {
      const rows = own.read(`SELECT * FROM ${table}`)
      assert.property(rows, "rows")
      assert.deepStrictEqual(rows, other.read(`SELECT * FROM ${table}`))
    }
  }
  commit(command(request("CREATE TABLE t (id INTEGER PRIMARY KEY, n)")))
  return { assertSameTables, commit, execute, own }
}

it.each([2, 5] as const)("a lone remote transaction runs once on its member at format version %i", (version) => {
  const { assertSameTables, commit, execute } = setUp(version)
  const write = version === 5 ? lazy : request
  const counts = Array.from({ length: 70 }, (_, at) => {
    const writes = Array.from({ length: 1 + at % 7 }, () => write(insert))
    return commit(execute([request("SELECT count(*) FROM t"), ...writes], `s${at} id`))
  })
  // A commit that takes the content sample, once in each second, runs again.
  assert.lengthOf(counts.filter((count) => count > 0), 7)
  assertSameTables()
})

it("a repeated commit has no effect, even if its statements are open in SQLite again", () => {
  const { assertSameTables, commit, execute, own } = setUp()
  const requests = [lazy(insert)]
  commit(execute(requests, "s0 id"))
  commit(execute(requests, "s0 id"))
  assert.strictEqual(own.value("SELECT count(*) FROM t"), 1)
  assertSameTables()
})

it("a commit has no effect after its cancellation", () => {
  const { commit, execute, own } = setUp()
  commit({ ...command(), id: "s0 id" })
  commit(execute([lazy(insert)], "s0 id"))
  assert.strictEqual(own.value("SELECT count(*) FROM t"), 0)
})
