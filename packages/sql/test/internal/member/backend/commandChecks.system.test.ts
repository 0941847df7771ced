/** Commands that a member rejects, or extends by assertions, before it logs them. */
import * as Sql from "@effect-raft/sql"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { Migrator, SqlClient } from "effect/sql"
import { command, OneDatabase, request } from "../../../OneDatabase.ts"
import { repeatingProxy } from "../../../proxy.ts"
import { clientOf, serve } from "../../../route.ts"
import { startMember } from "../../../singleMember.ts"

const setup = Effect.tap(
  startMember(),
  (
    sql
  ) => sql`CREATE TABLE parent (id INTEGER PRIMARY KEY); CREATE TABLE other (n); CREATE TABLE eager (id REFERENCES parent);
    CREATE TABLE lazy (id REFERENCES parent DEFERRABLE INITIALLY DEFERRED); INSERT INTO parent VALUES (1)`
)

const off = "PRAGMA foreign_keys = OFF"
const unenforced = `${off}; INSERT INTO other VALUES (1); PRAGMA foreign_keys = ON`

describe("a write while foreign keys are off", () => {
  it.live.each([
    `INSERT INTO lazy VALUES (9); ${unenforced}`,
    `PRAGMA defer_foreign_keys = ON; INSERT INTO eager VALUES (9); ${unenforced}`,
    "PRAGMA defer_foreign_keys = ON; INSERT INTO eager VALUES (9); PRAGMA defer_foreign_keys = 256",
    "PRAGMA defer_foreign_keys = ON; INSERT INTO eager VALUES (9); PRAGMA defer_foreign_keys = '+1'",
    `INSERT INTO lazy VALUES (1); DROP TABLE parent; ${off}; CREATE TABLE more (n)`,
    `INSERT INTO lazy VALUES (9); ALTER TABLE lazy RENAME TO renamed; ${unenforced}`,
    `CREATE TRIGGER t AFTER INSERT ON other BEGIN INSERT INTO lazy VALUES (9); END;
      INSERT INTO "Other" VALUES (1); ${unenforced}`,
    `${unenforced}; INSERT INTO lazy VALUES (9); DROP TABLE other`,
    `INSERT INTO lazy VALUES (9); SAVEPOINT s; DELETE FROM lazy; ${unenforced}; ROLLBACK TO s; ${unenforced}`
  ])("does not hide the earlier violation in: %s", (text) =>
    Effect.gen(function*() {
      const member = yield* setup
      const remote = yield* clientOf({ urls: [yield* repeatingProxy(yield* serve(member))], requestTimeout: 30_000 })
      for (const sql of [member, remote]) {
        for (const write of [sql.unsafe(text), sql.withTransaction(sql.unsafe(text))]) {
          assert.strictEqual((yield* Effect.flip(write)).reason._tag, "ConstraintError")
        }
      }
      assert.isEmpty(yield* member`PRAGMA foreign_key_check`)
    }).pipe(Effect.scoped))

  it.live("does not hide a violation that a concurrent write causes", () =>
    Effect.gen(function*() {
      const sql = yield* setup
      const remote = yield* clientOf({ urls: [yield* serve(sql)], requestTimeout: 30_000 })
      const both = Effect.andThen(sql.unsafe(`INSERT INTO lazy VALUES (1); ${unenforced}`), remote`DELETE FROM parent`)
      assert.strictEqual((yield* Effect.flip(sql.withTransaction(both))).reason._tag, "ConstraintError")
    }).pipe(Effect.scoped))

  it.live("may follow a resolved violation, and may itself violate a key", () =>
    Effect.gen(function*() {
      const sql = yield* setup
      const text = `INSERT INTO lazy VALUES (2); INSERT INTO parent VALUES (2); ${off};
        INSERT INTO lazy VALUES (8); INSERT INTO lazy VALUES (9); SELECT id FROM lazy`
      assert.deepStrictEqual(yield* sql.unsafe(text).values, [[2], [8], [9]])
    }).pipe(Effect.scoped))

  it.live.each(["child", "Übung", "položky"])(
    "rebuilds the parent of %s beside older orphans",
    (name) =>
      Effect.gen(function*() {
        const sql = yield* setup
        yield* sql.unsafe(`${off}; INSERT INTO lazy VALUES (9); INSERT INTO eager VALUES (9)`)
        yield* sql.unsafe(`CREATE TABLE ${name} (id REFERENCES parent ON DELETE CASCADE);
        CREATE TABLE ${name}2 (id REFERENCES parent ON DELETE SET NULL);
        INSERT INTO ${name} VALUES (1); INSERT INTO ${name}2 VALUES (1)`)
        const rebuild = sql.unsafe(`PRAGMA defer_foreign_keys = ON; ${off};
        CREATE TABLE "new_parent" (id INTEGER PRIMARY KEY); INSERT INTO "new_parent" ("id") SELECT id FROM parent;
        DROP TABLE parent; ALTER TABLE new_parent RENAME TO parent;
        PRAGMA foreign_keys = ON; PRAGMA defer_foreign_keys = OFF`)
        const loader = Migrator.fromRecord({ "1_first": Effect.asVoid(rebuild), "2_second": Effect.asVoid(rebuild) })
        yield* Effect.provideService(Migrator.make({})({ loader }), SqlClient.SqlClient, sql)
        assert.deepStrictEqual(yield* sql.unsafe(`SELECT * FROM ${name}, ${name}2`).values, [[1, 1]])
      }).pipe(Effect.scoped)
  )

  it.live("does not cascade to an unrecognized table through a trigger or an unrecognized parent", () =>
    Effect.gen(function*() {
      const sql = yield* setup
      yield* sql`CREATE TABLE Äpfel (id PRIMARY KEY); CREATE TABLE Übung (id REFERENCES Äpfel ON DELETE CASCADE);
        CREATE TRIGGER t AFTER INSERT ON other BEGIN DELETE FROM Äpfel; END`
      for (const text of [unenforced, `${off}; DROP TABLE Äpfel`]) {
        assert.include((yield* Effect.flip(sql.withTransaction(sql.unsafe(text)))).message, "Sql.withoutForeignKeys")
      }
    }).pipe(Effect.scoped))

  it.live.each(["Übung", "Заказ", "Łódź", "übung", "заказ", "položky", "注文"])(
    "does not cascade to a table named %s",
    (name) =>
      Effect.gen(function*() {
        const sql = yield* setup
        yield* sql.unsafe(
          `CREATE TABLE ${name} (id REFERENCES parent ON DELETE CASCADE); INSERT INTO ${name} VALUES (1)`
        )
        const write = sql.withTransaction(sql.unsafe(`${off}; DELETE FROM parent`))
        if (name === name.toLowerCase()) yield* write
        else assert.include((yield* Effect.flip(write)).message, "Sql.withoutForeignKeys")
        yield* Effect.provideService(Sql.withoutForeignKeys(write), SqlClient.SqlClient, sql)
        assert.lengthOf(yield* sql.unsafe(`SELECT * FROM ${name}`), 1)
      }).pipe(Effect.scoped)
  )
})

it.live.each([
  "CREATE TABLE t (n REFERENCES effect_raft (term))",
  "ALTER TABLE other ADD m REFERENCES [Effect_Raft_commits]",
  "ALTER TABLE other RENAME TO effect_raft_version"
])("a reserved name is rejected in: %s", (text) =>
  Effect.gen(function*() {
    const sql = yield* setup
    assert.include((yield* Effect.flip(sql.unsafe(text))).message, "reserved")
    assert.include((yield* Effect.flip(sql.withTransaction(sql.unsafe(text)))).message, "reserved")
    yield* sql`INSERT INTO other VALUES (1)`
  }).pipe(Effect.scoped))

it.live.each(
  [
    ["c REAL DEFAULT 9223372036854775807", false],
    ["COLUMN points DOUBLE PRECISION NOT NULL DEFAULT '-9007199254740993'", false],
    ["c FLOAT CONSTRAINT d DEFAULT (CAST(1e30 AS INTEGER))", false],
    ["c REAL DEFAULT -'9007199254740993x'", false],
    ["c REAL DEFAULT \"9007199254740993\"", false],
    ["c REAL DEFAULT (CAST(1.5 AS INTEGER))", true],
    ["c REAL DEFAULT (CAST(9007199254740993 AS generated))", false],
    ["c 'REAL' int CHECK (c > n) DEFAULT 9007199254740993", false],
    ["c REAL DEFAULT 9223372036854775807.0", true],
    ["c REAL DEFAULT 1 CHECK (c < 9223372036854775807)", true],
    ["real INTEGER DEFAULT 9223372036854775807", true]
  ] as const
)("ADD %s is accepted only if an index on it stays intact", ([column, isAccepted]) =>
  Effect.gen(function*() {
    const sql = yield* setup
    yield* sql`CREATE TABLE widened AS SELECT 1 AS n`
    const alter = sql.unsafe(`ALTER TABLE widened ADD ${column}`)
    if (!isAccepted) return assert.include((yield* Effect.flip(alter)).message, "decimal point")
    yield* alter
    yield* sql.unsafe(`CREATE INDEX added ON widened (${column.split(" ")[0]})`)
    yield* sql`UPDATE widened SET n = 2`
    assert.lengthOf(yield* sql`DELETE FROM widened WHERE n = 2 RETURNING n`, 1)
  }).pipe(Effect.scoped))

it("a write with a leading semicolon passes its trial", () => {
  const one = new OneDatabase(undefined, 2)
  one.run("CREATE TABLE t (n)")
  assert.isEmpty(one.database.trial(command(request(";WITH one AS (SELECT 1) INSERT INTO t SELECT * FROM one"))))
})
