/** Foreign key pragmas and transaction control in SQL strings, compared with plain SQLite. */
import { assert, it } from "@effect/vitest"
import { Effect, Exit, Queue } from "effect"
import { Migrator, SqlClient } from "effect/sql"
import { DatabaseSync } from "node:sqlite"
import { clientOf, serve } from "../../../route.ts"
import { startMember } from "../../../singleMember.ts"

const schema = `CREATE TABLE p (id INTEGER PRIMARY KEY, n); CREATE TABLE c (p REFERENCES p ON DELETE CASCADE);
  CREATE TABLE lazy (p REFERENCES p DEFERRABLE INITIALLY DEFERRED); CREATE TABLE other (n);
  INSERT INTO p VALUES (1, 1), (2, 2); INSERT INTO c VALUES (1), (2)`
const [off, on] = ["PRAGMA foreign_keys = OFF", "PRAGMA foreign_keys = ON"]
const [defer, undefer] = ["PRAGMA defer_foreign_keys = ON", "PRAGMA defer_foreign_keys = OFF"]
const orphan = "INSERT INTO c VALUES (9)"
const prisma = `${defer}; ${off}; CREATE TABLE new_c (p REFERENCES p (n) ON DELETE CASCADE);
  INSERT INTO new_c SELECT p FROM c; DROP TABLE c; ALTER TABLE new_c RENAME TO c; ${on}; ${undefer};
  CREATE UNIQUE INDEX n ON p (n)`
const content = "SELECT p FROM c UNION ALL SELECT p FROM lazy"

const setup = Effect.tap(startMember(), (sql) => sql.unsafe(schema))

const migrate = (sql: SqlClient.SqlClient, files: ReadonlyArray<string>) => {
  const loader = Migrator.fromRecord({ "1_all": Effect.forEach(files, (file) => sql.unsafe(file)) })
  return Effect.provideService(Migrator.make({})({ loader }), SqlClient.SqlClient, sql)
}

it.live.each([
  prisma,
  `${prisma} | ${orphan}`,
  `${off}; DROP TABLE p; DELETE FROM c WHERE p = 1`,
  `${off}; ALTER TABLE c ADD up DEFAULT 1 REFERENCES p; ${on}`,
  `BEGIN; ${off}; ROLLBACK | DELETE FROM p`,
  `BEGIN; ${off}; COMMIT | DELETE FROM p`,
  `${off} | BEGIN; ${off}; COMMIT; DELETE FROM p`,
  `${off} | BEGIN; ${on}; DELETE FROM p; COMMIT; ${orphan}`,
  `${off} | SAVEPOINT a; ${on}; DELETE FROM p WHERE id = 1; RELEASE a; DELETE FROM p`,
  `SAVEPOINT a; SAVEPOINT b; ${off}; RELEASE b; RELEASE a | DELETE FROM p`,
  `${off}; SAVEPOINT a; RELEASE a; ${on}; DELETE FROM p`,
  `SAVEPOINT a; ${off}; ROLLBACK TO "A"; RELEASE a; DROP TABLE p`,
  `BEGIN; ${defer}; COMMIT | ${orphan}; INSERT INTO p VALUES (9, 9)`,
  `BEGIN; ${defer}; ROLLBACK | ${orphan}; INSERT INTO p VALUES (9, 9)`,
  `BEGIN; ${defer}; ${orphan}; COMMIT | ${undefer}`,
  `BEGIN; ${defer}; ${orphan}; COMMIT`,
  `BEGIN; ${defer}; ${orphan}; INSERT INTO p VALUES (9, 9); COMMIT | ${undefer}`,
  `BEGIN; INSERT INTO lazy VALUES (9); COMMIT; ${undefer}`,
  `INSERT INTO lazy VALUES (9) | BEGIN; ${defer}; ROLLBACK`,
  `INSERT INTO lazy VALUES (9) | BEGIN; ${defer}; COMMIT`,
  `SAVEPOINT a; ${defer}; ${orphan}; RELEASE a | ${undefer}`,
  `${defer}; ${orphan} | ${undefer}`,
  `INSERT INTO lazy VALUES (9) | ${undefer}`,
  `BEGIN; ${defer}; ${orphan}; ROLLBACK | ${undefer}`,
  "BEGIN IMMEDIATE TRANSACTION x; DELETE FROM c; END TRANSACTION 'a b'"
])("a string, a batch and a remote migration match SQLite: %s", (text) =>
  Effect.gen(function*() {
    const files = text.split("|")
    const plain = new DatabaseSync(":memory:")
    plain.exec(schema)
    const before = plain.prepare(content).all()
    const succeeds = Exit.isSuccess(yield* Effect.exit(Effect.try(() => plain.exec(files.join(";")))))
    for (const path of ["string", "batch", "migration"] as const) {
      const sql = yield* setup
      const run: Effect.Effect<unknown, unknown> = path === "migration"
        ? migrate(yield* clientOf({ urls: [yield* serve(sql)], requestTimeout: 30_000 }), files)
        : path === "batch"
        ? sql.batch(files.map((file) => sql.unsafe(file)))
        : sql.unsafe(files.join(";"))
      const exit = yield* Effect.exit(run)
      assert.strictEqual(Exit.isSuccess(exit), succeeds, `${path}: ${String(exit)}`)
      assert.deepEqual<unknown>(yield* sql.unsafe(content), succeeds ? plain.prepare(content).all() : before, path)
    }
  }).pipe(Effect.scoped))

it.live("a migration that is retried without foreign keys never skips a cascade", () =>
  Effect.gen(function*() {
    const sql = yield* setup
    const trigger = "CREATE TRIGGER t AFTER INSERT ON other BEGIN DELETE FROM p; END; INSERT INTO other VALUES (1)"
    for (const text of ["DELETE FROM p", "REPLACE INTO p VALUES (1, 5)", "DELETE FROM main.p", trigger]) {
      const error = yield* Effect.flip(sql.withTransaction(sql.unsafe(`${prisma}; ${text}`)))
      assert.include(error.message, "separate transaction")
    }
    yield* migrate(sql, ["UPDATE other SET n = 1; DROP TABLE other", prisma, "INSERT INTO p VALUES (3, 3)"])
  }).pipe(Effect.scoped))

it.live("a string's COMMIT keeps the last result, and reports a violation as a ConstraintError", () =>
  Effect.gen(function*() {
    const sql = yield* setup
    const run = (text: string) => sql.withTransaction(sql.unsafe(`BEGIN; ${defer}; ${text}; COMMIT`))
    assert.deepStrictEqual(yield* run("INSERT INTO c VALUES (1) RETURNING p"), [{ p: 1 }])
    assert.strictEqual((yield* Effect.flip(run(orphan))).reason._tag, "ConstraintError")
  }).pipe(Effect.scoped))

it.live.each([undefer, `${off}; INSERT INTO other VALUES (1)`])(
  "a violation fails the outer commit instead of a string's COMMIT after: %s",
  (reset) =>
    Effect.gen(function*() {
      const member = yield* setup
      const texts = ["SAVEPOINT s", "INSERT INTO lazy VALUES (9)", reset, `BEGIN; ${defer}; DELETE FROM c; COMMIT`]
      for (const sql of [member, yield* clientOf({ urls: [yield* serve(member)], requestTimeout: 30_000 })]) {
        const all = texts.map((text) => sql.unsafe(text))
        const undone = [...all, sql`ROLLBACK TO s`]
        yield* sql.withTransaction(Effect.all(undone))
        yield* sql.batch(undone)
        for (const kept of [sql.withTransaction(Effect.all(all)), sql.batch(all)]) {
          assert.strictEqual((yield* Effect.flip(kept)).reason._tag, "ConstraintError")
        }
      }
      assert.deepStrictEqual(yield* member.unsafe(content).values, [[1], [2]])
    }).pipe(Effect.scoped)
)

it.live("VACUUM may share a string with pragmas that do nothing", () =>
  Effect.scoped(Effect.flatMap(setup, (sql) => sql`PRAGMA optimize; VACUUM; PRAGMA wal_checkpoint(TRUNCATE)`)))

it.live.each([
  "ALTER TABLE c RENAME TO \"Äw\"",
  "CREATE TABLE Äw AS SELECT 1",
  "CREATE VIEW ÄW AS SELECT 1",
  "CREATE VIRTUAL TABLE Äw USING fts5 (a)"
])("a reactive query runs again after: %s", (text) =>
  Effect.gen(function*() {
    const sql = yield* setup
    const results = yield* sql.reactiveMailbox(["Äw"], Effect.isSuccess(sql`SELECT * FROM Äw`))
    assert.isFalse(yield* Queue.take(results))
    yield* sql.unsafe(text)
    assert.isTrue(yield* Queue.take(results))
  }).pipe(Effect.scoped))

it.live("foreign_keys = OFF ends with the nested transaction or string that fails", () =>
  Effect.gen(function*() {
    const member = yield* setup
    for (const sql of [member, yield* clientOf({ urls: [yield* serve(member)], requestTimeout: 30_000 })]) {
      const nested = sql.withTransaction(Effect.andThen(sql.unsafe(off), sql`DELETE FROM missing`))
      for (const failing of [nested, sql.unsafe(`${off}; DELETE FROM missing`)]) {
        const error = yield* sql.withTransaction(Effect.andThen(Effect.flip(failing), Effect.flip(sql.unsafe(orphan))))
        assert.strictEqual(error.reason._tag, "ConstraintError")
      }
    }
    assert.isEmpty(yield* member`PRAGMA foreign_key_check`)
  }).pipe(Effect.scoped))

it.live("a rolled-back foreign_keys = OFF leaves no orphan rows", () =>
  Effect.gen(function*() {
    const sql = yield* setup
    for (const isBatch of [true, false]) {
      const after = (text: string) => {
        const all = ["SAVEPOINT a", off, "SAVEPOINT a", "RELEASE a", "ROLLBACK TO a", text].map((each) =>
          sql.unsafe(each)
        )
        return isBatch ? Effect.asVoid(sql.batch(all)) : sql.withTransaction(Effect.all(all, { discard: true }))
      }
      assert.strictEqual((yield* Effect.flip(after(orphan))).reason._tag, "ConstraintError")
      for (const name of ["p", "IF EXISTS main.[P];"]) {
        assert.include((yield* Effect.flip(after(`DROP TABLE ${name}`))).message, "separate transaction")
      }
      yield* after("DROP TABLE IF EXISTS other")
    }
  }).pipe(Effect.scoped))

it.live.each(["== ON", "= 0x1", "= 1.0"])(
  "foreign_keys %s does not turn foreign keys off",
  (value) =>
    Effect.gen(function*() {
      const sql = yield* setup
      yield* Effect.flip(sql.unsafe(`PRAGMA foreign_keys ${value}; ${orphan}`))
    }).pipe(Effect.scoped)
)

it.live.each(["TABLE t (n)", "VIRTUAL TABLE t USING fts4 (n)", "VIRTUAL TABLE t USING fts5 (n)"])(
  "the check for pending violations keeps the counters and ignores older orphans, with %s",
  (table) =>
    Effect.gen(function*() {
      const sql = yield* setup
      yield* sql.unsafe(`${off}; ${orphan}; CREATE ${table}`)
      const insert = `${defer}; DELETE FROM t; INSERT INTO t VALUES (1), (2), (3)`
      for (const text of [`${insert}; ${undefer}`, `BEGIN; ${insert}; COMMIT`]) {
        const counters = sql.unsafe(`${text}; SELECT changes(), last_insert_rowid()`).values
        assert.deepStrictEqual([yield* counters, yield* sql.withTransaction(counters)], [[[3, 3]], [[3, 3]]])
        yield* sql.withTransaction(sql.unsafe(text).raw)
      }
      yield* Effect.flip(sql.unsafe(`${insert}; ${orphan}; ${undefer}`))
    }).pipe(Effect.scoped)
)

it.live("a parent table can be rebuilt under defer_foreign_keys alone", () =>
  Effect.gen(function*() {
    const sql = yield* setup
    yield* sql.unsafe(`${defer}; INSERT INTO lazy VALUES (1); CREATE TABLE new_p (id INTEGER PRIMARY KEY);
      INSERT INTO new_p SELECT id FROM p; DROP TABLE p; ALTER TABLE new_p RENAME TO p; ${undefer}`)
  }).pipe(Effect.scoped))

it.live("a string's transaction keeps no rows if its only statement fails", () =>
  Effect.gen(function*() {
    const sql = yield* setup
    const failing = Effect.flip(sql`BEGIN; INSERT OR FAIL INTO p VALUES (3, 3), (1, 1); COMMIT`)
    yield* Effect.andThen(failing, sql.withTransaction(failing))
    assert.deepStrictEqual(yield* sql`BEGIN; INSERT INTO p (n) VALUES (3) RETURNING id; COMMIT`, [{ id: 3 }])
  }).pipe(Effect.scoped))
