/** Optimistic execution must not affect the results or the content of a database. */
import { assert, describe, it } from "@effect/vitest"
import type { DatabaseSync } from "node:sqlite"
import { MemoryStore } from "../../../../src/internal/sqlite/stores/memoryStore.ts"
import type { Command, Request, Step } from "../../../../src/internal/statements/protocol/statement.ts"
import { dumpOf } from "../../../dump.ts"
import { command, OneDatabase, request, summarize } from "../../../OneDatabase.ts"

/** Counts the calls of the SQL function `ran`. */
class CountingStore extends MemoryStore {
  ran = 0
  database: DatabaseSync | undefined
  override open(): DatabaseSync {
    this.database = super.open()
    this.database.function("ran", () => (this.ran++, 1))
    return this.database
  }
}

const schema = [
  "CREATE TABLE t (id INTEGER PRIMARY KEY, n UNIQUE, m, r DEFAULT (hex(randomblob(4))), at DEFAULT CURRENT_TIMESTAMP)",
  "INSERT INTO t (n, m) VALUES (1, 1)"
].map((sql) => command(request(sql)))

const insert = request("INSERT INTO t (n, m) VALUES (?, ran()) RETURNING *", 5)

/** Executes statements in a transaction and returns its command. */
const transact = (one: OneDatabase, requests: ReadonlyArray<Request>, ignoresForeignKeys = false): Command => {
  const state = { steps: new Array<Step>(), base: 0, ignoresForeignKeys }
  for (const request of requests) {
    const ahead = one.database.execute(1, state, request)
    if ("conflict" in ahead) return assert.fail(ahead.conflict)
    if ("rejection" in ahead) throw new Error(ahead.rejection.message)
    state.steps.push({ ...request, resultDigest: ahead.resultDigest })
    state.base = ahead.base
  }
  return state
}

/** Compares a database that ran `prepare` with one that did not. Returns its `ran` calls during apply. */
const compare = (
  prepare: (one: OneDatabase) => ReadonlyArray<Command>,
  { before = schema }: { readonly before?: ReadonlyArray<Command> } = {}
): number => {
  const stores = [new CountingStore(), new CountingStore()] as const
  const [first, other] = stores.map((store) => new OneDatabase(store)) as [OneDatabase, OneDatabase]
  for (const each of [first, other]) each.apply(...before)
  const commands = prepare(first)
  stores[0].ran = 0
  assert.deepStrictEqual(first.apply(...commands), other.apply(...commands))
  assert.strictEqual(dumpOf(stores[0].database!), dumpOf(stores[1].database!))
  assert.strictEqual(first.value("SELECT position FROM effect_raft"), before.length + commands.length)
  return stores[0].ran
}

const more = { ...insert, params: [7], seed: "more" }

const others = [request("INSERT INTO t (n) VALUES (last_insert_rowid() + changes())"), request("DELETE FROM t")]

describe("work executed ahead of the log is reused", () => {
  it("before the other commands of its batch", () => {
    assert.strictEqual(compare((one) => [transact(one, [insert]), ...others.map((each) => command(each))]), 0)
  })

  it("for two transactions where the second conflicts with the first", () => {
    const one = new OneDatabase()
    one.run("CREATE TABLE t (n)")
    const [first, second, third] = [one.begin(), one.begin(), one.begin()]
    for (const each of [third, second, first]) {
      each.execute("SELECT count(*) FROM t")
      each.execute("INSERT INTO t VALUES (1)")
    }
    assert.deepStrictEqual(one.apply(first.command(), second.command()).map(summarize), [[], "conflict"])
    assert.deepStrictEqual(one.apply(third.command()).map(summarize), ["conflict"])
    assert.strictEqual(one.value("SELECT count(*) FROM t"), 1)
  })

  it("for a transaction", () => {
    const steps = [request("SELECT * FROM t"), insert, { ...insert, params: [1], seed: "other" }]
    assert.strictEqual(compare((one) => [transact(one, steps)]), 0)
    assert.strictEqual(compare((one) => [transact(one, [insert])]), 0)
  })

  it("and reports only the tables that it changed", () => {
    const one = new OneDatabase(new CountingStore())
    one.apply(...schema)
    one.run("CREATE TABLE u (n)")
    one.begin().execute("INSERT INTO u VALUES (1)")
    one.read("SELECT 1")
    transact(one, [insert])
    assert.deepStrictEqual(one.tablesOf("INSERT INTO u VALUES (2)"), ["u"])
    const written = one.begin()
    written.execute("DELETE FROM t")
    assert.deepStrictEqual(one.applied([written.command()]).tables, ["t"])
  })
})

describe("work executed ahead of the log is executed again", () => {
  it.each<[string, Partial<Request>]>([
    ["text", { sql: "INSERT INTO t (n, m) VALUES (?, ran() + 1) RETURNING *" }],
    ["parameter", { params: [6] }],
    ["time", { at: 0 }],
    ["seed", { seed: "another" }],
    ["form", { form: "values" }],
    ["integer mode", { bigints: true }]
  ])("if the committed command has a different %s", (_, change) => {
    const changed = (state: Command) => ({ ...state, steps: state.steps.map((step) => ({ ...step, ...change })) })
    assert.strictEqual(compare((one) => [changed(transact(one, [insert]))]), 1)
  })

  it("if the log has more, fewer or other statements", () => {
    assert.strictEqual(compare((one) => [command(request("SELECT 1")), transact(one, [insert])]), 1)
    assert.strictEqual(compare((one) => (transact(one, [insert, more]), [command(insert)])), 1)
    assert.strictEqual(compare((one) => (transact(one, [insert]), [command()])), 0)
    const shorter = (state: Command) => ({ ...state, steps: state.steps.slice(0, 1) })
    assert.strictEqual(compare((one) => [shorter(transact(one, [insert, more]))]), 1)
  })

  it("if the client sends different result digests", () => {
    const steps = [request("SELECT count(*) FROM t"), insert]
    const change = (change: (state: Command) => Command) => compare((one) => [change(transact(one, steps))])
    const wrong = (step: Step) => ({ ...step, resultDigest: "wrong" })
    assert.strictEqual(change((state) => ({ ...state, base: 1, steps: state.steps.map(wrong) })), 0)
    assert.strictEqual(
      change((state) => ({ ...state, steps: state.steps.map((step) => ({ ...step, resultDigest: undefined })) })),
      1
    )
    const half = (step: Step, offset: number) => offset === 0 ? step : { ...step, resultDigest: undefined }
    assert.strictEqual(change((state) => ({ ...state, steps: state.steps.map(half) })), 1)
  })

  it("if a savepoint is left open", () => {
    const savepoint = request("SAVEPOINT s")
    const back = request("ROLLBACK TO s")
    compare((one) => [transact(one, [savepoint, insert]), command(request("DELETE FROM t"), back)])
  })

  it("if SQLite defers checks until commit", () => {
    const deferred = command(request("CREATE TABLE d (n REFERENCES t(n) DEFERRABLE INITIALLY DEFERRED)"))
    const wrong = request("INSERT INTO d VALUES (9)")
    compare((one) => [transact(one, [wrong])], { before: [...schema, deferred] })
    const made = deferred.steps[0]!
    compare((one) => [transact(one, [made, wrong])])
    compare((one) => [transact(one, [made, wrong], true)])
    compare((one) => [{ ...transact(one, [insert]), ignoresForeignKeys: true }])
    const key = command(request("CREATE TABLE k (n REFERENCES t(n))"))
    const free = request("INSERT INTO k VALUES (9)")
    compare((one) => (transact(one, [free], true), [command(free)]), { before: [...schema, key] })
    compare((one) => [transact(one, [free], true), command({ ...free, seed: "late" })], { before: [...schema, key] })
    compare((one) => [{ ...transact(one, [free]), ignoresForeignKeys: true }], { before: [...schema, key] })
    compare((one) => [transact(one, [request("ANALYZE"), insert]), command(request("ANALYZE"))])
  })

  it("if it ended the transaction", () => {
    compare((one) => [transact(one, [insert, request("INSERT OR ROLLBACK INTO t (n) VALUES (1)")])])
  })

  it("if a sample is due first", () => {
    const reads = Array.from({ length: 8 }, () => command(request("SELECT 1")))
    assert.strictEqual(compare((one) => [transact(one, [insert])], { before: [...schema, ...reads] }), 1)
  })

  it("if something else has used the connection since", () => {
    const readAfter = (one: OneDatabase, state: Command) => (one.read("SELECT 1"), [state])
    assert.strictEqual(compare((one) => readAfter(one, transact(one, [insert]))), 1)
  })
})

describe("a command that needs its own SQLite transaction", () => {
  it("does not cause the preceding commands to run twice", () => {
    assert.strictEqual(compare(() => [command(insert), command(request("CREATE TABLE u (n)"))]), 1)
  })

  it("can ignore foreign keys without affecting the rest of its batch", () => {
    const one = new OneDatabase()
    one.run("CREATE TABLE t (n UNIQUE)", "CREATE TABLE k (n REFERENCES t(n))")
    const free = command(request("INSERT INTO k VALUES (9)"))
    const rejected = "FOREIGN KEY constraint failed"
    const replies = one.apply(free, { ...free, ignoresForeignKeys: true }, free)
    assert.deepStrictEqual(replies.map(summarize), [rejected, [[]], rejected])
  })
})

describe("a transaction interleaved with another", () => {
  it("resumes with its own changes, or conflicts", () => {
    const one = new OneDatabase()
    one.run("CREATE TABLE t (n UNIQUE)")
    const [first, second, third] = [one.begin(), one.begin(), one.begin()]
    first.execute("INSERT INTO t VALUES (1)")
    third.execute("SELECT count(*) FROM t")
    assert.deepStrictEqual(second.execute("SELECT n FROM t"), { rows: [] })
    assert.deepStrictEqual(first.execute("SELECT n FROM t"), { rows: [{ n: 1 }] })
    one.run("CREATE TABLE u (n)")
    assert.deepStrictEqual(first.execute("SELECT n FROM t"), { rows: [{ n: 1 }] })
    one.apply(first.command())
    assert.property(third.execute("SELECT 1"), "conflict")
  })

  it.each([
    ["rows", ["INSERT INTO t VALUES (7)", "UPDATE t SET n = 8"]],
    ["an open savepoint", ["SAVEPOINT s", "INSERT INTO t VALUES (7)"]],
    ["full-text entries", ["INSERT INTO f VALUES ('word')"]],
    ["a setting", ["PRAGMA user_version = 7"]],
    ["a trigger", ["CREATE TRIGGER twice AFTER INSERT ON t BEGIN INSERT INTO f VALUES ('word'); END"]],
    ["a deferred foreign key violation", ["INSERT INTO late VALUES (7)"]]
  ])("does not leak %s into the other", (_, statements) => {
    const before = [
      "CREATE TABLE t (n PRIMARY KEY)",
      "CREATE TABLE late (n REFERENCES t DEFERRABLE INITIALLY DEFERRED)",
      "CREATE VIRTUAL TABLE f USING fts5(text)"
    ]
    const resultsAfter = (statements: ReadonlyArray<string>) => {
      const one = new OneDatabase()
      one.run(...before)
      const [first, second] = [one.begin(), one.begin()]
      for (const sql of statements) assert.property(first.execute(sql), "rows")
      const probes = [
        "SELECT last_insert_rowid(), changes()",
        "RELEASE s",
        "INSERT INTO t VALUES (1)",
        "SELECT (SELECT sum(n) FROM t), (SELECT count(*) FROM f('word')), (SELECT count(*) FROM late)",
        "PRAGMA user_version"
      ]
      return [probes.map((sql) => second.execute(sql)), one.apply(second.command()), one.value("SELECT sum(n) FROM t")]
    }
    assert.deepStrictEqual(resultsAfter(statements), resultsAfter([]))
  })

  it("keeps its own foreign key setting", () => {
    const one = new OneDatabase()
    one.run("CREATE TABLE t (n PRIMARY KEY)", "CREATE TABLE u (n REFERENCES t)")
    const outcomes = [false, true, true, false, false].map((ignores) =>
      one.begin(ignores).execute("INSERT INTO u VALUES (7)")
    )
    assert.deepStrictEqual(outcomes.map((outcome) => "rows" in outcome), [false, true, true, false, false])
  })

  it("is replayed in full after a replay has failed partway", () => {
    const store = new CountingStore()
    const one = new OneDatabase(store)
    one.run("CREATE TABLE t (n)")
    const [first, second] = [one.begin(), one.begin()]
    first.execute("INSERT INTO t VALUES (1)")
    first.execute("INSERT INTO t VALUES (zeroblob(100000))")
    second.execute("SELECT 1")
    store.database!.exec("PRAGMA max_page_count = 12")
    assert.throws(() => first.execute("SELECT count(*) AS n FROM t"), /full/)
    store.database!.exec("PRAGMA max_page_count = 1000")
    assert.deepStrictEqual(first.execute("SELECT count(*) AS n FROM t"), { rows: [{ n: 2 }] })
  })
})
