/** Application statements that touch what the node itself queries or writes. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Latch } from "effect"
import { command, OneDatabase, request, summarize } from "../../../OneDatabase.ts"
import { clientOf, serve } from "../../../route.ts"
import { startMember } from "../../../singleMember.ts"

const functions = ["table_list", "table_xinfo", "index_info", "index_xinfo", "foreign_key_list", "foreign_keys"]

it.each(functions)("a table named pragma_%s does not stop the database", (name) => {
  const one = new OneDatabase(undefined, 2)
  one.run("CREATE TABLE t (n)", "CREATE TABLE keyed (n PRIMARY KEY) WITHOUT ROWID", `CREATE TABLE pragma_${name} (n)`)
  // Ten commands are one second, so these take a sample.
  for (let n = 0; n < 10; n++) one.apply({ ...command(request("INSERT INTO t VALUES (1)")), isChecked: true })
  one.apply({ kind: "verify" })
  const results = one.run(`DROP TABLE pragma_${name}`, "INSERT INTO t VALUES (2) RETURNING n")
  assert.deepStrictEqual(results.map(summarize), [[[]], [[{ n: 2 }]]])
})

// A member that has just restarted validates every result, so the others must not skip that.
it.live.each(["effect_raft_commits", "audit"])(
  "a transaction that has read %s conflicts with the record of a conflict",
  (table) =>
    Effect.gen(function*() {
      const member = yield* startMember({ retries: 0 }, { requestTimeout: 30_000 })
      yield* member`CREATE TABLE t (n); CREATE VIEW audit AS SELECT * FROM Effect_Raft_Commits`
      const remote = yield* clientOf({ urls: [yield* serve(member)], retries: 0, requestTimeout: 30_000 })
      const [hasRead, mayCommit] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
      const steps = [remote`INSERT INTO t SELECT count(*) FROM t RETURNING n`, hasRead.open, mayCommit.await]
      const loser = yield* Effect.forkChild(Effect.exit(remote.withTransaction(Effect.all(steps))))
      yield* Effect.andThen(hasRead.await, member`INSERT INTO t VALUES (1)`)
      const { reason } = yield* Effect.flip(member.withTransaction(Effect.gen(function*() {
        yield* member`SELECT count(*) FROM ${member(table)}`
        yield* member`INSERT INTO t VALUES (2)`
        yield* Effect.andThen(mayCommit.open, Fiber.join(loser))
      })))
      assert.strictEqual(reason._tag, "SerializationError")
    }).pipe(Effect.scoped)
)

it.live("a write cannot read the node's own table where SQLite skips the authorizer", () =>
  Effect.gen(function*() {
    const member = yield* startMember()
    const remote = yield* clientOf({ urls: [yield* serve(member)], requestTimeout: 30_000 })
    const [own] = yield* member<{ sql: string }>`SELECT sql FROM sqlite_schema WHERE name = 'effect_raft'`
    yield* member.unsafe(`${own!.sql.replace("effect_raft", "copy")}; CREATE TABLE t (log)`)
    const copies = ["effect_raft", "main.[Effect_Raft]", "('main'.'effect_raft')"]
      .map((name) => `REPLACE INTO copy SELECT * FROM ${name}`)
    const trigger = `CREATE TRIGGER copies AFTER INSERT ON t BEGIN ${copies[1]}; END`
    for (const sql of [member, remote]) {
      for (const text of [...copies, trigger, "INSERT INTO t SELECT 1 FROM t JOIN effect_raft USING (log)"]) {
        const error = Effect.flip(sql.unsafe(text))
        assert.include((yield* error).message, "different on each node")
        const handled = sql.withTransaction(Effect.all([sql`DELETE FROM t`, error, sql`DELETE FROM t`]))
        assert.include((yield* handled)[1].message, "different on each node")
      }
    }
    assert.isEmpty(yield* member`SELECT * FROM copy`)
    yield* member`DELETE FROM t WHERE log IS DISTINCT FROM 'effect_raft' OR log IN ('effect_raft')`
    yield* member`CREATE VIEW own AS SELECT * FROM effect_raft`
  }).pipe(Effect.scoped))

it.live.each([["effect_raft", "log"], ["dbstat", "pageno"]])(
  "a write cannot join %s by column name",
  ([table, column]) =>
    Effect.gen(function*() {
      const sql = yield* startMember()
      yield* sql.unsafe(`CREATE TABLE t (${column})`)
      // SQLite itself rejects `dbstat` in a view.
      const denial = /different on each node|unsafe use of virtual table "dbstat"/
      const assertDenied = (text: string) =>
        Effect.map(Effect.flip(sql.unsafe(text)), ({ message }) => assert.match(message, denial))
      for (const name of [table, `'${table}'`, `(main."${table}")`]) {
        const sources = [name, `t, ${name} USING (${column})`, `t NATURAL JOIN ${name}`]
        for (const source of [...sources, `(SELECT 1), ${name} NATURAL JOIN t`]) {
          const insert = `INSERT INTO t SELECT 1 FROM ${source}`
          yield* assertDenied(insert)
          yield* assertDenied(`CREATE TRIGGER c AFTER DELETE ON t BEGIN ${insert}; END`)
          yield* assertDenied(`CREATE VIEW v AS SELECT 1 FROM ${source}; INSERT INTO t SELECT * FROM v`)
        }
      }
      yield* sql.unsafe(`CREATE VIEW v AS SELECT * FROM ${table}`)
      yield* assertDenied("INSERT INTO t SELECT 1 FROM t NATURAL JOIN v")
      yield* sql.unsafe(`DELETE FROM t WHERE ${column} IN ('a', '${table}')`)
      yield* sql.unsafe(`SELECT 1 FROM t NATURAL JOIN ${table}`)
    }).pipe(Effect.scoped)
)

it.live("a vertical tab cannot hide a reserved name", () =>
  Effect.gen(function*() {
    const sql = yield* startMember()
    yield* sql.unsafe("CREATE TABLE t (n DEFAULT '\v' /* \v */)")
    for (const text of ["CREATE TABLE c (n REFERENCES \veffect_raft)", "ALTER TABLE t RENAME TO \veffect_raft_t"]) {
      const error = Effect.flip(sql.unsafe(text))
      for (const each of [error, sql.withTransaction(error)]) assert.include((yield* each).message, "vertical tab")
    }
  }).pipe(Effect.scoped))
