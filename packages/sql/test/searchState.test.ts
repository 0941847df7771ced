/** The per-connection state of FTS5 must not reach the log. */
import { assert, it } from "@effect/vitest"
import { Effect, Exit } from "effect"
import { command, OneDatabase, request } from "./OneDatabase.ts"
import { clientOf, serve, startMember } from "./singleMember.ts"
import { temporaryDirectory } from "./temporaryDirectory.ts"

const schema = [
  "CREATE TABLE o (x)",
  "CREATE TABLE fires (x)",
  "CREATE VIRTUAL TABLE n USING fts5(a)",
  "CREATE VIRTUAL TABLE old USING fts4(a)",
  "CREATE VIEW v AS SELECT n AS id, a FROM n",
  "CREATE TRIGGER copies AFTER INSERT ON fires BEGIN INSERT INTO o SELECT n FROM n; END",
  "INSERT INTO n VALUES ('hello')"
]

const execute = (sql: string, ...params: ReadonlyArray<string>) => {
  const one = new OneDatabase(undefined, 2)
  one.run(...schema)
  return one.begin().execute(sql, ...params)
}

it.each<[string, ...Array<string>]>([
  ["INSERT INTO o SELECT N FROM n"],
  ["; SELECT id FROM v"],
  ["INSERT INTO fires VALUES (1)"],
  ["CREATE TABLE c AS SELECT n FROM n('*reads')"],
  ["UPDATE n SET a = n"],
  ["DELETE FROM n WHERE n % 2"],
  ["SELECT abs(n), bm25(n) FROM n('hello')"],
  ["SELECT highlight(n, 0, n, '') FROM n('hello')"],
  ["SELECT bm25(n) FROM n('*id')"],
  ["SELECT bm25(n) FROM n(?)", "*id"],
  ["INSERT INTO o SELECT block FROM n_data"],
  ["INSERT INTO o VALUES (fts5_locale('en', 'a'))"]
])("rejects %s", (sql, ...params) => {
  assert.include(JSON.stringify(execute(sql, ...params)), "different on each node")
  const script = command(...schema.map((each) => request(each)), request(sql, ...params))
  assert.property(new OneDatabase().database.trial(script), "rejection")
})

it.each([
  "INSERT INTO o SELECT highlight(n, 0, upper(a), '') FROM n WHERE n MATCH 'hello' ORDER BY bm25(n, 2)",
  "SELECT *, rank, snippet(n, 0, '', '', '', 3) FROM n('hello') ORDER BY rank",
  "SELECT row_number() OVER (ORDER BY bm25(n)) FROM n WHERE n = 'hello'",
  "SELECT a FROM n WHERE n MATCH 'hello' OR n MATCH 'bye'",
  "SELECT a, count(*) FROM o LEFT JOIN n ON n MATCH x GROUP BY a",
  "SELECT a FROM v WHERE id MATCH 'hello'",
  "UPDATE n SET a = 'bye' WHERE n MATCH 'hello'",
  "UPDATE n SET a = x FROM o",
  "DELETE FROM n WHERE n MATCH 'hello'",
  "INSERT INTO n (n) VALUES ('rebuild')",
  "SELECT old, offsets(old) FROM old",
  "DROP TABLE n"
])("accepts %s", (sql) => assert.property(execute(sql), "rows"))

it.live("neither a member nor a remote client can store a cursor ID", () =>
  Effect.gen(function*() {
    const member = yield* startMember({ file: `${yield* temporaryDirectory}/app.db` })
    yield* member`PRAGMA trusted_schema = OFF`
    yield* member.unsafe(schema.join(";"))
    for (const sql of [member, yield* clientOf({ urls: [yield* serve(member)] })]) {
      const write = sql`INSERT INTO o SELECT n FROM n`
      const ignoring = Effect.andThen(Effect.ignore(write), sql`INSERT INTO o VALUES (1)`)
      for (const each of [write, sql.withTransaction(write), sql.withTransaction(ignoring)]) {
        assert.isTrue(Exit.isFailure(yield* Effect.exit(each)))
      }
      assert.isEmpty(yield* sql`SELECT * FROM o`)
    }
  }).pipe(Effect.scoped))

it.each(["INSERT INTO o VALUES (changes())", "INSERT INTO o VALUES (total_changes())", "CREATE TABLE c AS SELECT 1"])(
  "the check of %s does not disturb changes()",
  (sql) => {
    const run = (...setup: ReadonlyArray<string>) => {
      const one = new OneDatabase(undefined, 2)
      one.run(...setup)
      const transaction = one.begin()
      return ["INSERT INTO o VALUES (7), (8)", sql, "SELECT x, changes() FROM o"].map((each) =>
        transaction.execute(each)
      )
    }
    assert.deepStrictEqual(run(...schema), run("CREATE TABLE o (x)"))
  }
)
