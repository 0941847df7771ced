/** `changes()` and `last_insert_rowid()` after a write to a full-text index. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { DatabaseSync } from "node:sqlite"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { command, OneDatabase, request } from "../../../OneDatabase.ts"
import { clientOf, serve } from "../../../route.ts"
import { startMember } from "../../../singleMember.ts"

const schemaOf = (module: string) => [`CREATE VIRTUAL TABLE v USING ${module} (a)`, "CREATE TABLE seen (x, y)"]
const fill = "INSERT INTO v (rowid, a) VALUES (40, 'x'), (41, 'y')"
const store = "INSERT INTO seen VALUES (changes(), last_insert_rowid())"

it.live.each(["fts4", "fts5"])("the counters match SQLite after a write to %s", (module) =>
  Effect.gen(function*() {
    const member = yield* startMember({ file: `${yield* temporaryDirectory}/app.db` })
    const remote = yield* clientOf({ urls: [yield* serve(member)] })
    yield* member.unsafe(schemaOf(module).join(";"))
    for (const between of ["SELECT 1", "SELECT changes(), last_insert_rowid()", "UPDATE seen SET x = 1"]) {
      const steps = ["DELETE FROM v", "DELETE FROM seen", fill, between, store, "SELECT * FROM seen"]
      const plain = new DatabaseSync(":memory:")
      plain.exec(`${schemaOf(module).join(";")}; BEGIN`)
      const expected = steps.map((step) => plain.prepare(step).all().map((row) => Object.values(row)))
      for (const sql of [member, remote]) {
        const results = yield* sql.withTransaction(Effect.forEach(steps, (step) => sql.unsafe(step).values))
        assert.deepStrictEqual(results, expected)
        assert.deepStrictEqual(yield* sql`SELECT * FROM seen`.values, expected.at(-1))
        yield* sql.unsafe(steps.join(";"))
        assert.deepStrictEqual(yield* sql`SELECT * FROM seen`.values, expected.at(-1))
      }
    }
  }).pipe(Effect.scoped))

it.each([[2, "1/0"], [4, "2/41"]] as const)("format version %i stores %s", (version, stored) => {
  const one = new OneDatabase(undefined, version)
  one.run(...schemaOf("fts4"))
  one.apply(command(request(fill), request(store)))
  assert.strictEqual(one.value("SELECT x || '/' || y FROM seen"), stored)
})

it.each(["fts3", "fts4", "fts5"])("triggers, views and defaults see the counters of a write to %s", (module) => {
  const one = new OneDatabase(undefined, 4)
  one.run(
    ...schemaOf(module),
    "CREATE TABLE defaults (x DEFAULT (changes()), y DEFAULT (last_insert_rowid()))",
    "CREATE TABLE failing (n)",
    `CREATE TRIGGER fails AFTER INSERT ON failing WHEN new.n = 2 BEGIN ${fill}; SELECT RAISE(FAIL, 'no'); END`,
    "CREATE VIEW counters AS SELECT changes() AS x, last_insert_rowid() AS y",
    `CREATE TRIGGER stores INSTEAD OF INSERT ON counters BEGIN ${store}; END`
  )
  const writes = [
    [[fill], 2, 41],
    [[fill, "SAVEPOINT a", "RELEASE a"], 2, 41],
    [[fill, "INSERT INTO v (rowid, a) VALUES (0, 'z')"], 1, 0],
    [[fill, "DELETE FROM v WHERE rowid > 41"], 0, 41],
    [["INSERT INTO failing VALUES (1), (2)"], 2, 2]
  ] as const
  const uses = [
    "INSERT INTO seen SELECT * FROM counters",
    "INSERT INTO counters VALUES (0, 0)",
    "INSERT INTO defaults DEFAULT VALUES"
  ]
  for (const [steps, x, y] of writes) {
    for (const use of uses) {
      const { execute } = one.begin()
      for (const sql of [...steps, use]) execute(sql)
      assert.deepEqual(
        execute("SELECT * FROM seen UNION SELECT * FROM defaults"),
        { rows: [{ x, y }] },
        `${steps}; ${use}`
      )
    }
  }
})

it.live("a commit and a replay both run an EXPLAIN that resets changes()", () =>
  Effect.gen(function*() {
    const member = yield* startMember({ retries: 0 })
    const remote = yield* clientOf({ urls: [yield* serve(member)], retries: 0, requestTimeout: 30_000 })
    yield* member`CREATE TABLE t (n); CREATE TABLE seen (n)`
    for (const [sql, other] of [[remote, member], [member, remote]] as const) {
      for (const isReplayed of [false, true]) {
        const returned = yield* sql.withTransaction(Effect.gen(function*() {
          yield* sql`INSERT INTO t VALUES (1), (2)`
          yield* sql`EXPLAIN QUERY PLAN UPDATE t SET n = 1`
          if (isReplayed) yield* other.withTransaction(other`SELECT 1`)
          return yield* sql`INSERT INTO seen VALUES (changes()) RETURNING n`
        }))
        assert.deepStrictEqual([returned, yield* sql`DELETE FROM seen RETURNING n`], [[{ n: 0 }], [{ n: 0 }]])
      }
    }
  }).pipe(Effect.scoped))

it.live.each(["last_insert_rowid()", "[Changes] ( )", "changes(*)", "changes(ALL)"])(
  "a standalone statement cannot call %s in a CTE",
  (call) =>
    Effect.gen(function*() {
      const member = yield* startMember()
      const remote = yield* clientOf({ urls: [yield* serve(member)], requestTimeout: 30_000 })
      const query = `WITH p AS (SELECT ${call}) SELECT * FROM p`
      const insert = `INSERT INTO changes (n) ${query} RETURNING n`
      yield* member`CREATE TABLE changes (n)`
      yield* member.unsafe(`CREATE VIEW v AS ${query}`)
      for (const sql of [member, remote]) {
        for (const text of [insert, query, `CREATE TABLE copy AS ${query}`]) {
          assert.include((yield* Effect.flip(sql.unsafe(text))).message, "only within a transaction")
        }
        yield* sql`INSERT INTO changes (n) VALUES ('changes()')`
        yield* sql.withTransaction(sql.unsafe(insert))
        const script = `DELETE FROM changes; INSERT INTO changes VALUES (7); ${insert}`
        assert.deepStrictEqual(yield* sql.unsafe(script), [{ n: 1 }])
      }
    }).pipe(Effect.scoped)
)
