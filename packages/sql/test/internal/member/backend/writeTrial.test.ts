/** Which writes are tried before they are logged. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { withTrials } from "../../../../src/internal/member/backend/writeTrial.ts"
import { type Backend, Transaction } from "../../../../src/internal/statements/backend.ts"
import { inThread } from "../../../../src/internal/workers/calls.ts"
import { command, OneDatabase, request } from "../../../OneDatabase.ts"
import { endlessIf } from "../../../runaway.ts"

const make = () => {
  const one = new OneDatabase()
  const schema = [
    "CREATE TABLE t (id INTEGER PRIMARY KEY, owner, n)",
    "CREATE INDEX by_owner ON t (owner)",
    "CREATE TABLE child (parent REFERENCES t)",
    "CREATE TABLE padded (n, text AS (format('%*d', n, 1)) STORED)",
    "CREATE TABLE stamped (id INTEGER PRIMARY KEY AUTOINCREMENT, n, at DEFAULT (date()) CHECK (date(at) NOT NULL))",
    "CREATE TABLE tokens (n, token DEFAULT (random()))",
    "CREATE TABLE triggering (n)",
    `CREATE TRIGGER deep AFTER INSERT ON triggering BEGIN SELECT * FROM (${endlessIf("new.n")}); END`,
    `CREATE VIEW hidden AS ${endlessIf("EXISTS (SELECT 1 FROM t WHERE id = 7)")}`
  ]
  for (const sql of schema) one.run(sql)
  return one
}

it.each<[string, boolean]>([
  ["INSERT INTO t (n) VALUES (?)", true],
  ["INSERT INTO t (n) VALUES (?), (2), (3)", true],
  ["INSERT INTO t (id) VALUES (?) ON CONFLICT DO UPDATE SET n = n + 1", true],
  ["INSERT INTO child VALUES (nullif(?, 0))", true],
  ["UPDATE t SET n = n + 1 WHERE id = ?", true],
  ["UPDATE t SET n = n + 1 WHERE owner = ?", true],
  ["DELETE FROM t WHERE id = ?", true],
  ["DELETE FROM child WHERE parent > ?", true],
  [`INSERT INTO t (n) ${endlessIf("?")}`, false],
  ["INSERT INTO t (n) WITH c(i) AS (SELECT 1 UNION SELECT i + 1 FROM c LIMIT ?) SELECT i FROM c", false],
  ["INSERT INTO t (n) VALUES (hex(randomblob(16)) || printf('%05d', replace(?, 'a', 'b')))", true],
  ...["ZeroBlob(?)", "randomblob(1 + ?)", "printf('%.*c', ?, 'x')", "printf(?)", "replace(n, 'a', ?)"].map((
    value
  ): [string, boolean] => [`UPDATE t SET n = ${value}`, false]),
  ["UPDATE t SET n = date(n) WHERE id = ?", true],
  ["INSERT INTO stamped (n) VALUES (?), (2)", true],
  ["UPDATE t SET n = date(n, ?)", false],
  ["UPDATE t SET n = (SELECT sum(sin(parent)) FROM child) WHERE id = ?", false],
  ["INSERT INTO tokens (n) SELECT ? FROM t", false],
  ["UPDATE stamped SET n = ?", false],
  ["INSERT INTO padded VALUES (?)", false],
  ["INSERT INTO triggering VALUES (?)", false],
  ["UPDATE t SET n = (SELECT * FROM hidden) WHERE id = ?", false],
  ["INSERT INTO child SELECT a.id FROM t a, t b WHERE a.n + b.n < ?", false],
  ["UPDATE t SET n = (SELECT count(*) FROM t b WHERE b.n < t.n + ?)", false],
  ["INSERT INTO t (n) SELECT value FROM json_each(?)", false]
])("%s is proven by a fast trial: %s", (sql, isProven) => {
  const one = make()
  const step = request(sql, 0)
  assert.property(one.begin().execute(sql, 0), "rows", "the statement must succeed")
  assert.deepStrictEqual(one.database.trial({ steps: [step], ignoresForeignKeys: false }), isProven ? [sql] : [])
  assert.strictEqual(one.value("SELECT count(*) FROM t"), 0)
})

it.effect("only statements that are neither proven nor executed on this member cause a trial", () =>
  Effect.gen(function*() {
    const calls: Array<string> = []
    const call = inThread(make().database)
    const unused = () => Effect.die("unused")
    const inner: Backend = {
      read: unused,
      check: unused,
      forget: unused,
      view: unused,
      catchUp: () => Effect.sync(() => void calls.push("catchUp")),
      execute: ({ steps }, step) =>
        Effect.as(Effect.sync(() => steps.push({ ...step, resultDigest: "d" })), { rows: [] }),
      commit: () => Effect.as(Effect.sync(() => calls.push("log")), { resultSets: [] })
    }
    const [proven, unproven] = ["DELETE FROM t WHERE n LIKE ?", "DELETE FROM child"]
    const backend = withTrials(inner, {
      proven: new Set([proven]),
      whyBlocked: () => undefined,
      call: (name, ...args) => Effect.tap(call(name, ...args), Effect.sync(() => calls.push(name)))
    })
    const callsOf = (transaction: Transaction) => Effect.map(backend.commit(transaction), () => calls.splice(0))
    const transaction = new Transaction(false)
    transaction.steps.push(request(proven, "a"))
    yield* backend.execute(transaction, request(unproven))
    assert.deepStrictEqual(yield* callsOf(transaction), ["log"])
    // A digest shows only that the statement has run on some member, in some state.
    transaction.steps.push({ ...request(unproven), resultDigest: "d" })
    assert.deepStrictEqual(yield* callsOf(transaction), ["catchUp", "trial", "log"])
    // The proof does not cover large parameters.
    yield* backend.commit(command(request(proven, "a".repeat(20_000))))
    assert.deepStrictEqual(calls, ["catchUp", "trial", "log"])
  }))

it("a trial continues after an error that the client has handled, and does not prove that statement", () => {
  const one = make()
  const transaction = one.begin()
  for (const sql of ["SELECT * FROM missing", "INSERT INTO t (n) VALUES (1)"]) transaction.execute(sql)
  assert.deepStrictEqual(one.database.trial(transaction.command()), ["INSERT INTO t (n) VALUES (1)"])
})
