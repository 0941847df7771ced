/**
 * A database that has tried a command before, and one that has not, must have the same answers and the same content.
 */
import { assert, describe, it } from "@effect/vitest"
import type { DatabaseSync } from "node:sqlite"
import { MemoryStore } from "../src/internal/database/memoryStore.ts"
import type { Command, Request, Step } from "../src/internal/protocol/statement.ts"
import { dumpOf } from "./dump.ts"
import { command, OneDatabase, request, told } from "./OneDatabase.ts"

/** Counts how often statements call the function `ran`. */
class CountingHome extends MemoryStore {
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

/** Runs the statements of a transaction, and returns its command. */
const talk = (one: OneDatabase, requests: ReadonlyArray<Request>, ignoresForeignKeys = false): Command => {
  const said = { steps: new Array<Step>(), base: 0, ignoresForeignKeys }
  for (const request of requests) {
    const tried = one.database.next(1, said, request)
    if ("lost" in tried) return assert.fail(tried.lost)
    said.steps.push({ ...request, saw: tried.saw })
    said.base = tried.base
  }
  return said
}

/** Returns how often the first database ran `ran` for the log. */
const compare = (
  tries: (one: OneDatabase) => ReadonlyArray<Command>,
  { before = schema }: { readonly before?: ReadonlyArray<Command> } = {}
): number => {
  const homes = [new CountingHome(), new CountingHome()] as const
  const [first, other] = homes.map((home) => new OneDatabase(home)) as [OneDatabase, OneDatabase]
  for (const each of [first, other]) each.apply(...before)
  const commands = tries(first)
  homes[0].ran = 0
  assert.deepStrictEqual(first.apply(...commands), other.apply(...commands))
  assert.strictEqual(dumpOf(homes[0].database!), dumpOf(homes[1].database!))
  assert.strictEqual(first.value("SELECT position FROM effect_raft"), before.length + commands.length)
  return homes[0].ran
}

/** Rehearses each statement as a command of its own. */
const tried = (...requests: ReadonlyArray<Request>) => (one: OneDatabase) => {
  const commands = requests.map((request) => command(request))
  one.rehearse(...commands)
  return commands
}

const more = { ...insert, params: [7], seed: "more" }

const others = [request("INSERT INTO t (n) VALUES (last_insert_rowid() + changes())"), request("DELETE FROM t")]

describe("what was tried does not run again for the log", () => {
  it("if it was a write, also one that fails", () => {
    assert.strictEqual(compare(tried(insert)), 0)
    assert.strictEqual(compare(tried({ ...insert, params: [1] })), 0)
    assert.strictEqual(compare((one) => [...tried(insert)(one), ...others.map((each) => command(each))]), 0)
  })

  it("if it was several commands, of which each sees those before it", () => {
    assert.strictEqual(compare(tried(insert, ...others, more, more)), 0)
  })

  it("if it was two transactions, of which the second one loses by the first", () => {
    const one = new OneDatabase()
    one.run("CREATE TABLE t (n)")
    const [first, second, third] = [one.begin(), one.begin(), one.begin()]
    for (const each of [first, second, third]) {
      each.next("SELECT count(*) FROM t")
      each.next("INSERT INTO t VALUES (1)")
    }
    const foretold = one.rehearse(first.command(), second.command())
    assert.deepStrictEqual(foretold?.replies.map(told), [[], "lost"])
    assert.deepStrictEqual(one.apply(first.command(), second.command()), foretold?.replies)
    assert.deepStrictEqual(one.apply(third.command()).map(told), ["lost"])
    assert.strictEqual(one.value("SELECT count(*) FROM t"), 1)
  })

  it("if it was a transaction", () => {
    const steps = [request("SELECT * FROM t"), insert, { ...insert, params: [1], seed: "other" }]
    assert.strictEqual(compare((one) => [talk(one, steps)]), 0)
    assert.strictEqual(compare((one) => [talk(one, [insert])]), 0)
  })

  it("and tells which tables have changed since then", () => {
    const one = new OneDatabase(new CountingHome())
    one.apply(...schema)
    one.run("CREATE TABLE u (n)")
    talk(one, [request("INSERT INTO u VALUES (1)")])
    one.read("SELECT 1")
    talk(one, [insert])
    assert.deepStrictEqual(one.tablesOf("INSERT INTO u VALUES (2)"), ["u"])
    const written = command(insert)
    one.rehearse(written)
    assert.deepStrictEqual(one.applied([written]).tables, ["t"])
  })
})

describe("what was tried runs again", () => {
  it.each<[string, Partial<Request>]>([
    ["text", { sql: "INSERT INTO t (n, m) VALUES (?, ran() + 1) RETURNING *" }],
    ["parameter", { params: [6] }],
    ["time", { at: 0 }],
    ["chance", { seed: "another" }],
    ["form", { form: "values" }],
    ["kind of number", { bigints: true }]
  ])("if the log has another %s", (_, change) => {
    assert.strictEqual(compare((one) => (tried(insert)(one), [command({ ...insert, ...change })])), 1)
    const changed = (said: Command) => ({ ...said, steps: said.steps.map((step) => ({ ...step, ...change })) })
    assert.strictEqual(compare((one) => [changed(talk(one, [insert]))]), 1)
  })

  it("if the log has more, or less, or nothing", () => {
    assert.strictEqual(compare((one) => (tried(insert)(one), [command(insert, more)])), 2)
    assert.strictEqual(compare((one) => tried(insert, more)(one).slice(0, 1)), 1)
    assert.strictEqual(compare((one) => tried(insert, more)(one).toReversed()), 2)
    assert.strictEqual(compare((one) => tried(insert, more)(one).with(1, command({ ...more, params: [8] }))), 2)
    assert.strictEqual(compare((one) => [command(request("SELECT 1")), ...tried(insert)(one)]), 1)
    assert.strictEqual(compare((one) => (talk(one, [insert, more]), [command(insert)])), 1)
    assert.strictEqual(compare((one) => (talk(one, [insert]), [command()])), 0)
    const shorter = (said: Command) => ({ ...said, steps: said.steps.slice(0, 1) })
    assert.strictEqual(compare((one) => [shorter(talk(one, [insert, more]))]), 1)
  })

  it("if the program says something else of what it saw", () => {
    const steps = [request("SELECT count(*) FROM t"), insert]
    const change = (change: (said: Command) => Command) => compare((one) => [change(talk(one, steps))])
    const wrong = (step: Step) => ({ ...step, saw: "wrong" })
    assert.strictEqual(change((said) => ({ ...said, base: 1, steps: said.steps.map(wrong) })), 0)
    assert.strictEqual(
      change((said) => ({ ...said, steps: said.steps.map((step) => ({ ...step, saw: undefined })) })),
      1
    )
    const half = (step: Step, place: number) => place === 0 ? step : { ...step, saw: undefined }
    assert.strictEqual(change((said) => ({ ...said, steps: said.steps.map(half) })), 1)
  })

  it("if a savepoint is open, or stands alone", () => {
    const savepoint = request("SAVEPOINT s")
    const back = request("ROLLBACK TO s")
    compare(tried(savepoint))
    compare((one) => [talk(one, [savepoint, insert]), command(request("DELETE FROM t"), back)])
  })

  it("if SQLite finds out more at the end", () => {
    const deferred = command(request("CREATE TABLE d (n REFERENCES t(n) DEFERRABLE INITIALLY DEFERRED)"))
    const wrong = request("INSERT INTO d VALUES (9)")
    compare(tried(wrong), { before: [...schema, deferred] })
    compare((one) => [talk(one, [wrong])], { before: [...schema, deferred] })
    const made = deferred.steps[0]!
    compare((one) => [talk(one, [made, wrong])])
    compare((one) => [talk(one, [made, wrong], true)])
    compare((one) => [{ ...talk(one, [insert]), ignoresForeignKeys: true }])
    const key = command(request("CREATE TABLE k (n REFERENCES t(n))"))
    const free = request("INSERT INTO k VALUES (9)")
    compare((one) => (talk(one, [free], true), [command(free)]), { before: [...schema, key] })
    compare((one) => [talk(one, [free], true), command({ ...free, seed: "late" })], { before: [...schema, key] })
    compare((one) => [{ ...talk(one, [free]), ignoresForeignKeys: true }], { before: [...schema, key] })
    compare((one) => [talk(one, [request("ANALYZE"), insert]), command(request("ANALYZE"))])
  })

  it("if it has ended the transaction", () => {
    compare(tried(request("INSERT OR ROLLBACK INTO t (n) VALUES (1)")))
    compare((one) => [talk(one, [insert, request("INSERT OR ROLLBACK INTO t (n) VALUES (1)")])])
  })

  it("if the database is sampled before", () => {
    const reads = Array.from({ length: 8 }, () => command(request("SELECT 1")))
    assert.strictEqual(compare(tried(insert), { before: [...schema, ...reads] }), 1)
    assert.strictEqual(compare((one) => [talk(one, [insert])], { before: [...schema, ...reads] }), 1)
  })

  it("if something else has needed the connection since", () => {
    assert.strictEqual(compare((one) => (tried(insert)(one), one.read("SELECT 1"), [command(insert)])), 1)
    assert.strictEqual(compare((one) => (tried(insert)(one), talk(one, [more]), [command(insert)])), 1)
  })
})

describe("a command that needs a transaction of SQLite of its own", () => {
  it("does not make those before it run twice", () => {
    assert.strictEqual(compare(() => [command(insert), command(request("CREATE TABLE u (n)"))]), 1)
  })

  it("may ignore foreign keys, and the others of its batch may not", () => {
    const one = new OneDatabase()
    one.run("CREATE TABLE t (n UNIQUE)", "CREATE TABLE k (n REFERENCES t(n))")
    const free = command(request("INSERT INTO k VALUES (9)"))
    const refused = "FOREIGN KEY constraint failed"
    const replies = one.apply(free, { ...free, ignoresForeignKeys: true }, free)
    assert.deepStrictEqual(replies.map(told), [refused, [[]], refused])
  })
})

describe("nothing is foretold", () => {
  it("of a transaction that has seen more of the log than this database", () => {
    const one = new OneDatabase()
    one.run("CREATE TABLE t (n)")
    const transaction = one.begin()
    transaction.next("INSERT INTO t VALUES (1)")
    assert.isDefined(one.rehearse(transaction.command()))
    assert.isUndefined(one.rehearse({ ...transaction.command(), base: 2 }))
  })

  it.each(["CREATE TABLE u (n)", "INSERT OR ROLLBACK INTO t VALUES (1)"])("of a group with %s", (sql) => {
    const one = new OneDatabase()
    one.run("CREATE TABLE t (n UNIQUE)")
    assert.isUndefined(one.rehearse(command(request("INSERT INTO t VALUES (1)")), command(request(sql))))
    assert.strictEqual(one.value("SELECT count(*) FROM t"), 0)
  })

  it("of bytes that are no command", () => {
    assert.isUndefined(new OneDatabase().database.rehearse({ ends: [3], bytes: new Uint8Array(3) }))
  })

  it("if the machine fails, and SQLite's transaction does not stay open", () => {
    const home = new CountingHome()
    const one = new OneDatabase(home)
    home.database!.function("fails", () => {
      throw Object.assign(new Error("disk I/O error"), { code: "ERR_SQLITE_ERROR", errcode: 10 })
    })
    one.run("CREATE TABLE t (n)")
    assert.throws(() => one.rehearse(command(request("INSERT INTO t VALUES (fails())"))), /I\/O/)
    assert.isFalse(home.database!.isTransaction)
  })

  it("if the disk is full, and the log's commands find nothing of the attempt", () => {
    const home = new CountingHome()
    const one = new OneDatabase(home)
    one.run("CREATE TABLE t (n)")
    const commands = ["1", "zeroblob(100000)"].map((value) => command(request(`INSERT INTO t VALUES (${value})`)))
    home.database!.exec("PRAGMA max_page_count = 12")
    assert.throws(() => one.rehearse(...commands), /full/)
    assert.isFalse(home.database!.isTransaction)
    home.database!.exec("PRAGMA max_page_count = 1000")
    one.apply(...commands)
    assert.strictEqual(one.value("SELECT count(*) FROM t"), 2)
  })
})

describe("a transaction that another one has interrupted", () => {
  it("goes on as it was, and may lose", () => {
    const one = new OneDatabase()
    one.run("CREATE TABLE t (n UNIQUE)")
    const [first, second, third] = [one.begin(), one.begin(), one.begin()]
    first.next("INSERT INTO t VALUES (1)")
    third.next("SELECT count(*) FROM t")
    assert.deepStrictEqual(second.next("SELECT n FROM t"), { rows: [] })
    assert.deepStrictEqual(first.next("SELECT n FROM t"), { rows: [{ n: 1 }] })
    one.run("CREATE TABLE u (n)")
    assert.deepStrictEqual(first.next("SELECT n FROM t"), { rows: [{ n: 1 }] })
    one.apply(first.command())
    assert.property(third.next("SELECT 1"), "lost")
  })

  it.each([
    ["rows", ["INSERT INTO t VALUES (7)", "UPDATE t SET n = 8"]],
    ["a savepoint that is open", ["SAVEPOINT s", "INSERT INTO t VALUES (7)"]],
    ["words for a search", ["INSERT INTO f VALUES ('word')"]],
    ["a setting", ["PRAGMA user_version = 7"]],
    ["a trigger", ["CREATE TRIGGER twice AFTER INSERT ON t BEGIN INSERT INTO f VALUES ('word'); END"]],
    ["a key that is checked at the end", ["INSERT INTO late VALUES (7)"]]
  ])("leaves nothing to the other one: %s", (_, statements) => {
    const before = [
      "CREATE TABLE t (n PRIMARY KEY)",
      "CREATE TABLE late (n REFERENCES t DEFERRABLE INITIALLY DEFERRED)",
      "CREATE VIRTUAL TABLE f USING fts5(text)"
    ]
    const answersAfter = (statements: ReadonlyArray<string>) => {
      const one = new OneDatabase()
      one.run(...before)
      const [first, second] = [one.begin(), one.begin()]
      for (const sql of statements) assert.property(first.next(sql), "rows")
      const questions = [
        "SELECT last_insert_rowid(), changes()",
        "RELEASE s",
        "INSERT INTO t VALUES (1)",
        "SELECT (SELECT sum(n) FROM t), (SELECT count(*) FROM f('word')), (SELECT count(*) FROM late)",
        "PRAGMA user_version"
      ]
      return [questions.map((sql) => second.next(sql)), one.apply(second.command()), one.value("SELECT sum(n) FROM t")]
    }
    assert.deepStrictEqual(answersAfter(statements), answersAfter([]))
  })

  it("keeps its own way with foreign keys", () => {
    const one = new OneDatabase()
    one.run("CREATE TABLE t (n PRIMARY KEY)", "CREATE TABLE u (n REFERENCES t)")
    const turns = [false, true, true, false, false].map((ignores) =>
      one.begin(ignores).next("INSERT INTO u VALUES (7)")
    )
    assert.deepStrictEqual(turns.map((outcome) => "rows" in outcome), [false, true, true, false, false])
  })

  it("is not taken for whole if it could not be tried again", () => {
    const home = new CountingHome()
    const one = new OneDatabase(home)
    one.run("CREATE TABLE t (n)")
    const [first, second] = [one.begin(), one.begin()]
    first.next("INSERT INTO t VALUES (1)")
    first.next("INSERT INTO t VALUES (zeroblob(100000))")
    second.next("SELECT 1")
    home.database!.exec("PRAGMA max_page_count = 12")
    assert.throws(() => first.next("SELECT count(*) AS n FROM t"), /full/)
    home.database!.exec("PRAGMA max_page_count = 1000")
    assert.deepStrictEqual(first.next("SELECT count(*) AS n FROM t"), { rows: [{ n: 2 }] })
  })
})
