/** A connection that also runs uncommitted work must agree with one that is reopened before each command. */
import { assert, it } from "@effect/vitest"
import { DatabaseSync } from "node:sqlite"
import * as Seeds from "../../../../../../test/fixtures/Seeds.ts"
import { ReadConnections } from "../../../../src/internal/sqlite/readers/readConnections.ts"
import { Attachment } from "../../../../src/internal/statements/protocol/attachment.ts"
import type { Command } from "../../../../src/internal/statements/protocol/statement.ts"
import { command, OneDatabase, request } from "../../../OneDatabase.ts"
import { seededRandom } from "../../../statements.ts"

const schema = [
  "CREATE TABLE users (id INTEGER PRIMARY KEY, born CHECK (date(born) IS born))",
  "CREATE TABLE posts (author REFERENCES users ON UPDATE CASCADE ON DELETE CASCADE, edited)",
  "CREATE TRIGGER touch AFTER UPDATE OF author ON posts BEGIN UPDATE posts SET edited = date('now'); END",
  "INSERT INTO users VALUES (1, '2000-01-01'), (2, '2000-01-02')",
  "INSERT INTO posts VALUES (1, NULL), (2, NULL)"
]

const statements = [
  "PRAGMA foreign_keys = OFF",
  "PRAGMA defer_foreign_keys = ON",
  "PRAGMA defer_foreign_keys = ON nonsense",
  "UPDATE users SET id = 10 - id",
  "INSERT OR ROLLBACK INTO users VALUES (3, NULL)",
  "DELETE FROM users WHERE id = 3",
  "INSERT INTO posts VALUES (3, last_insert_rowid())",
  "UPDATE posts SET edited = (SELECT count(*) FROM json_each('[1]')) WHERE author > 0",
  "SELECT * FROM users LEFT JOIN posts ON author = id",
  "ANALYZE"
]

const virtualTables = [
  "CREATE VIRTUAL TABLE geo USING rtree(id, x0, x1)",
  "CREATE VIRTUAL TABLE words USING fts5(text)",
  "INSERT INTO geo VALUES (1, 5, 5)",
  "INSERT INTO words VALUES ('a'), ('b'), ('c')"
]

const searching = [
  "UPDATE posts SET edited = (SELECT x0 FROM geo) WHERE author > 0 RETURNING edited",
  "INSERT INTO geo VALUES (NULL, 1, 2)",
  "SELECT random() % 1000, (SELECT sum(ncol) FROM pragma_table_list)",
  "INSERT INTO words VALUES ('d')",
  "UPDATE geo SET id = NULL WHERE x0 = 5",
  "UPDATE words SET rowid = rowid + 100",
  "SELECT changes(), last_insert_rowid()",
  "INSERT INTO words (words, rank) VALUES ('rank', 'bm25(10)')",
  "SELECT rank FROM words('a')"
]

const reopen = ({ database }: OneDatabase): void => {
  const image = database.serialize()
  assert.isTrue(database.beginRestore(Number.MAX_SAFE_INTEGER))
  database.writeRestore(new Attachment([image]))
  database.finishRestore()
}

const commandOf = (all: ReadonlyArray<string>): Command => command(...all.map((sql) => request(sql)))

const run = (seed: number, version: 2 | 4, setup: ReadonlyArray<string>, pool: ReadonlyArray<string>): void => {
  const random = seededRandom(seed)
  const [used, fresh] = [new OneDatabase(undefined, version), new OneDatabase(undefined, version)]
  const apply = (next: Command) => {
    reopen(fresh)
    const results = used.apply(next)
    assert.deepStrictEqual(results, fresh.apply(next), `SEED=${seed}: ${next.steps.map(({ sql }) => sql).join("; ")}`)
    assert.strictEqual(used.database.outcomeHash(), fresh.database.outcomeHash(), `SEED=${seed}`)
    return results[0]
  }
  const execute = ({ ignoresForeignKeys, steps }: Command): Command => {
    const transaction = used.begin(ignoresForeignKeys)
    for (const { sql } of steps) transaction.execute(sql)
    return transaction.command()
  }
  const actions: ReadonlyArray<(next: Command) => unknown> = [
    (next) => used.database.trial(next),
    execute,
    (next) => apply(execute(next)),
    apply
  ]
  assert.property(apply(commandOf(setup)), "resultSets")
  for (let step = 0; step < 60; step++) {
    const picked = Array.from({ length: 1 + random(3) }, () => pool[random(pool.length)]!)
    actions[random(actions.length)]!({ ...commandOf(picked), ignoresForeignKeys: random(6) === 0 })
  }
  assert.property(apply(commandOf(["SELECT * FROM users", "SELECT * FROM posts"])), "resultSets")
  for (const { database } of [used, fresh]) database.close()
}

it.each([
  ["ordinary tables", schema, statements],
  ["virtual tables", [...schema, ...virtualTables], [...statements, ...searching, ...searching]]
])("a used and a new connection give the same replies on %s", (_, setup, pool) => {
  for (const seed of Seeds.several(8, 100)) for (const version of [2, 4] as const) run(seed, version, setup, pool)
})

it("a stream that is the first to use an R*Tree table returns all its rows", () => {
  const one = new OneDatabase(undefined, 2)
  one.run(...virtualTables)
  const copy = new DatabaseSync(":memory:")
  copy.deserialize(one.database.serialize())
  const readers = new ReadConnections(() => copy)
  readers.openView(0)
  const sql = "SELECT name, ncol FROM pragma_table_list"
  assert.deepEqual(readers.chunk(0, request(sql), 0).outcome, one.read(sql))
})

it("an FTS4 option that was rolled back does not affect later writes", () => {
  const text = Array.from({ length: 3000 }, (_, at) => `${at}${"x".repeat(100)}`).join(" ")
  const segmentsAfter = (rolledBack: string) => {
    const one = new OneDatabase(undefined, 2)
    one.run("CREATE VIRTUAL TABLE words USING fts4(text)")
    one.begin().execute(rolledBack)
    for (let count = 0; count < 20; count++) one.apply(command(request("INSERT INTO words VALUES (?)", text)))
    return one.read("SELECT level, idx FROM words_segdir")
  }
  assert.deepStrictEqual(segmentsAfter("INSERT INTO words (words) VALUES ('automerge=2')"), segmentsAfter("SELECT 1"))
})

it("a restart does not change the outcome of a transaction that has analyzed the commit table", () => {
  const outcomeOf = (restarts: boolean) => {
    const one = new OneDatabase(undefined, 2)
    one.run("ANALYZE")
    const transaction = one.begin()
    for (const sql of ["ANALYZE", "SELECT * FROM sqlite_stat1"]) transaction.execute(sql)
    one.apply({ ...command({ ...request("SELECT 1"), resultDigest: "outdated" }), id: "s0 conflicting" })
    if (restarts) reopen(one)
    return one.apply(transaction.command())
  }
  assert.deepStrictEqual(outcomeOf(false), outcomeOf(true))
})

it("a query that flushes a full-text index works on a new connection, and is not skipped", () => {
  const one = new OneDatabase(undefined, 2)
  one.run(...virtualTables, "CREATE VIRTUAL TABLE terms USING fts5vocab(words, row)", "CREATE TABLE t (n)")
  reopen(one)
  const transaction = one.begin()
  transaction.execute("INSERT INTO words VALUES ('d'), ('e')")
  assert.deepEqual(transaction.execute("SELECT count(*) AS n FROM terms"), { rows: [{ n: 5 }] })
  const inserted = transaction.execute("INSERT INTO t VALUES (changes()) RETURNING n")
  one.apply(transaction.command())
  assert.deepEqual(one.read("SELECT n FROM t"), inserted)
})

it.each([0, 2])("version 2 denies a query's flush of an index that its command has opened (%i)", (earlier) => {
  const schema = ["CREATE VIRTUAL TABLE words USING fts5(x)", "CREATE VIRTUAL TABLE terms USING fts5vocab(words, row)"]
  const [opening, use] = [earlier === 0 ? schema : ["ALTER TABLE t ADD m"], [
    "INSERT INTO words VALUES ('a')",
    "SELECT * FROM terms"
  ]]
  const one = new OneDatabase(undefined, 2)
  one.run("CREATE TABLE t (n)", ...schema.slice(0, earlier))
  const apply = (...all: ReadonlyArray<string>) => one.apply(command(...all.map((sql) => request(sql))))[0]
  assert.nestedPropertyVal(apply(...opening, ...use), "rejection.message", "cannot write in a read-only query")
  apply(...opening)
  assert.property(apply(...use), "resultSets")
})
