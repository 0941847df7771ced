/** Format version 2 on one database. Plain SQLite is the oracle wherever it accepts the statements. */
import { assert, describe, it } from "@effect/vitest"
import { DatabaseSync } from "node:sqlite"
import { maxResultBytes } from "../../../../src/internal/sqlite/compiled/rowChunks.ts"
import { Attachment } from "../../../../src/internal/statements/protocol/attachment.ts"
import { digest } from "../../../../src/internal/statements/protocol/resultDigest.ts"
import { command, OneDatabase, request, summarize } from "../../../OneDatabase.ts"

/** A version 2 database after these statements, which must succeed. */
const databaseWith = (...statements: ReadonlyArray<string>): OneDatabase => {
  const one = new OneDatabase()
  one.upgrade()
  for (const sql of statements) assert.isArray(summarize(one.run(sql)[0]), sql)
  return one
}

/** The error message of a statement, or undefined if it succeeds. */
const errorOf = (one: OneDatabase, ...statements: ReadonlyArray<string>): string | undefined => {
  const result = summarize(one.apply(command(...statements.map((sql) => request(sql))))[0])
  return typeof result === "string" ? result : undefined
}

const failsIn = (plain: DatabaseSync, sql: string): boolean => {
  try {
    plain.exec(sql)
    return false
  } catch {
    return true
  }
}

/** Runs each statement on a node and in plain SQLite, and compares whether it fails and what `query` returns. */
const assertAsSqlite = (query: string, ...statements: ReadonlyArray<string>): void => {
  const [one, plain] = [databaseWith(), new DatabaseSync(":memory:")]
  for (const sql of statements) assert.strictEqual(errorOf(one, sql) !== undefined, failsIn(plain, sql), sql)
  assert.deepStrictEqual(one.value(query), Object.values(plain.prepare(query).get() ?? {})[0])
  assert.strictEqual(one.value("PRAGMA integrity_check"), "ok")
}

describe("a failed statement keeps what it keeps in SQLite's autocommit mode", () => {
  const tables = [
    "t (n INTEGER) STRICT",
    "t (n INTEGER PRIMARY KEY)",
    "t (n UNIQUE)",
    "t (n UNIQUE ON CONFLICT FAIL)",
    "t (n INTEGER CHECK (n < 3)) STRICT",
    "t (n NOT NULL)"
  ]
  const values = ["'three'", "1", "NULL", "3", "abs(-9223372036854775808)", "json('{')"]
  it.each(tables)("%s", (table) => {
    for (const clause of ["", "OR FAIL", "OR IGNORE", "OR REPLACE", "OR ROLLBACK"]) {
      for (const value of values) {
        const insert = `INSERT ${clause} INTO t VALUES (1), (2), (${value})`
        assertAsSqlite("SELECT group_concat(n) FROM t", `CREATE TABLE ${table}`, insert)
      }
    }
  })

  it("also inside a transaction that handles the error", () => {
    const one = databaseWith("CREATE TABLE t (n INTEGER) STRICT")
    const transaction = one.begin()
    assert.property(transaction.execute("INSERT INTO t VALUES (1), ('two')"), "rejection")
    transaction.execute("INSERT INTO t VALUES (3)")
    one.apply(transaction.command())
    assert.strictEqual(one.value("SELECT group_concat(n) FROM t"), "3")
  })
})

it.each([1, 2])("a statement after a rollback stores nothing, at version %i", (version) => {
  const one = version === 1 ? new OneDatabase() : databaseWith()
  one.run("CREATE TABLE t (n UNIQUE)", "INSERT INTO t VALUES (1)")
  const transaction = one.begin()
  transaction.execute("INSERT OR ROLLBACK INTO t VALUES (1)")
  assert.property(transaction.execute("INSERT INTO t VALUES (2)"), "rejection")
  assert.property(transaction.execute("INSERT INTO t VALUES (3)"), "rejection")
  if (version === 2) assert.strictEqual(summarize(one.apply(transaction.command())[0]), "conflict")
  assert.strictEqual(one.value("SELECT count(*) FROM t"), 1)
})

it("a transaction conflicts if a handled error names another constraint", () => {
  const one = databaseWith("CREATE TABLE t (a UNIQUE, b UNIQUE)", "INSERT INTO t VALUES (1, 1)")
  const transaction = one.begin()
  transaction.execute("INSERT INTO t VALUES (1, 2)")
  one.run("UPDATE t SET a = 2, b = 2")
  assert.strictEqual(summarize(one.apply(transaction.command())[0]), "conflict")
})

describe("SQLite's own randomness", () => {
  const sixIds = "SELECT * FROM t, t AS b, t AS c, t AS d, t AS e, t AS f, t AS g"
  const setup = ["CREATE TABLE t (id)", "INSERT INTO t VALUES (1)", `CREATE VIEW v AS ${sixIds}`]

  it("does not reach a digest", () => {
    const [first, second] = [1, 2].map(() => databaseWith(...setup).read("SELECT * FROM v"))
    assert.notDeepEqual(first, second)
    assert.strictEqual(first && digest(first, 2), second && digest(second, 2))
  })

  it.each([
    `CREATE TABLE u AS ${sixIds}`,
    "INSERT INTO t SELECT name FROM pragma_table_info('v')"
  ])("does not reach stored names: %s", (sql) => {
    const one = databaseWith(...setup)
    assert.include(errorOf(one, sql), "use aliases")
    assert.strictEqual(one.value("SELECT (SELECT count(*) FROM t) + count(*) FROM sqlite_schema WHERE name = 'u'"), 1)
  })

  const largest = "9223372036854775807"
  it.each(["TABLE t (n)", "TABLE t (id INTEGER PRIMARY KEY, n)", "VIRTUAL TABLE t USING fts5(n)"])(
    "does not pick a row id in %s",
    (table) => {
      const one = databaseWith(`CREATE ${table}`)
      assert.include(errorOf(one, `INSERT INTO t (rowid, n) VALUES (${largest}, 1), (NULL, 2)`), "explicit row id")
      assert.isUndefined(errorOf(one, `INSERT INTO t (rowid, n) VALUES (${largest}, 1)`))
      assert.include(errorOf(one, "INSERT INTO t (n) VALUES (2)"), "explicit row id")
      assert.include(errorOf(one, `INSERT OR FAIL INTO t (rowid) VALUES (NULL), (${largest})`), "explicit row id")
      assert.isUndefined(errorOf(one, "INSERT INTO t (rowid, n) VALUES (5, random())"))
      assert.strictEqual(one.value("SELECT count(*) FROM t"), 2)
    }
  )
})

it.each([
  "CREATE TABLE temp.x (n)",
  "CREATE TABLE \"TEMP\".x AS SELECT 1",
  "CREATE VIEW temp.x AS SELECT 1",
  "CREATE VIRTUAL TABLE temp.x USING fts5(n)",
  "CREATE TRIGGER temp.x AFTER INSERT ON t BEGIN SELECT 1; END",
  "ANALYZE temp",
  "PRAGMA temp.user_version = 1"
])("the temp schema cannot be changed: %s", (sql) => {
  assert.include(errorOf(databaseWith("CREATE TABLE t (n)"), sql), "temporary")
})

it.each([
  "PRAGMA \"user_version\"(5)",
  "PRAGMA main.[user_version](5)",
  "EXPLAIN PRAGMA defer_foreign_keys = ON",
  "SELECT optimize(f) FROM f"
])("a query cannot write: %s", (sql) => {
  const one = databaseWith("CREATE VIRTUAL TABLE f USING fts4(n)", "INSERT INTO f VALUES ('a')")
  assert.strictEqual(one.value(sql), "cannot write in a read-only query")
})

it("a pragma with a quoted name is applied by a node that did not execute the transaction", () => {
  const [one, other] = [databaseWith(), databaseWith()]
  const transaction = one.begin()
  transaction.execute("PRAGMA 'user_version'(5)")
  other.apply(transaction.command())
  assert.strictEqual(other.value("PRAGMA user_version"), 5)
})

it("date and math functions have SQLite's types and results", () => {
  const [one, plain] = [databaseWith(), new DatabaseSync(":memory:")]
  const values = [
    "NULL",
    "0",
    "1",
    "-1",
    "2.5",
    "9e999",
    "'8'",
    "'8x'",
    "'x'",
    "x'38'",
    "1772360430",
    "1772360430000000000"
  ]
  const times = [...values, "'2026-03-01 10:20:30.5'", "2461100"]
  const modifiers = ["", ", 'unixepoch'", ", 'subsec'", ", 'auto'", ", '+1 day'", ", 'now'", ", 1"]
  const expressions = [
    ...["date(", "datetime(", "julianday(", "unixepoch(", "strftime('%s %f', ", "strftime(5, ", "strftime('now utc', "]
      .flatMap((call) => times.flatMap((time) => modifiers.map((modifier) => `${call}${time}${modifier})`))),
    ...times.map((time) => `timediff(${time}, '2020-01-01')`),
    "strftime('now', 0)",
    "strftime('utc', 0)",
    ...["pow", "atan2", "log"].flatMap((name) =>
      values.flatMap((x) => values.map((y) => `round(${name}(${x}, ${y}), 8)`))
    ),
    ...["ln", "log", "log2", "exp", "sin", "acos"].flatMap((name) => values.map((x) => `round(${name}(${x}), 8)`)),
    ...values.slice(0, 5).concat("'8x'", "'x'").map((size) => `length(randomblob(${size}))`)
  ]
  for (const expression of expressions) {
    const sql = `SELECT printf('%s %.12s', typeof(${expression}), ${expression}) AS value`
    assert.strictEqual(one.value(sql), plain.prepare(sql).get()?.["value"], expression)
  }
})

describe("a row that makes an expression read the clock is rejected as in SQLite", () => {
  const table = "CREATE TABLE t (at, made DEFAULT (datetime('now')))"
  it.each([
    [table, "CREATE INDEX i ON t (date(at))"],
    [table, "CREATE INDEX i ON t (datetime(at) DESC, datetime(made))"],
    [table, "CREATE INDEX i ON t (at) WHERE datetime(lower(t.at)) > '2000' -- comment"],
    [table, "CREATE INDEX i ON t (CASE WHEN at <> 'now' THEN datetime(at) END)"],
    ["CREATE TABLE t (at, day AS (datetime(at)) STORED)"],
    ["CREATE TABLE t (at PRIMARY KEY CHECK (datetime(at) NOT NULL)) WITHOUT ROWID"],
    ["CREATE TABLE t (at CHECK (at <> 'now'))"],
    [table, "INSERT INTO t (at) VALUES ('now')", "CREATE INDEX i ON t (date(at))"]
  ])("%s; %s", (...setup) => {
    assertAsSqlite(
      "SELECT count(*) FROM t",
      ...setup,
      "INSERT INTO t (at) VALUES ('2026-01-01')",
      "INSERT INTO t (at) VALUES (datetime('now'))",
      "INSERT INTO t (at) VALUES ('NOW')",
      "INSERT INTO t (at) VALUES (datetime('now', '+1 day')), ('now')",
      "INSERT INTO t (at) VALUES ('subsec')",
      "UPDATE t SET at = 'now' WHERE at < datetime('now', '+9 years')",
      "ALTER TABLE t RENAME COLUMN at TO due",
      "DELETE FROM t WHERE due = '2026-01-01'"
    )
  })
})

it.each([
  ["CREATE INDEX i ON t (n) WHERE n < unixepoch('subsec')", "time of a statement"],
  [";CREATE INDEX i ON t (\"date\"())", "time of a statement"],
  ["CREATE TABLE u (n DEFAULT (datetime('now', 'localtime')))", "localtime"],
  ["CREATE TABLE u (n DEFAULT (total_changes()))", "total_changes"],
  ["CREATE TRIGGER u AFTER INSERT ON t BEGIN SELECT date(new.n, 'utc'); END", "localtime"],
  ["CREATE TRIGGER u AFTER INSERT ON t BEGIN SELECT sqlite_version(); END", "sqlite_version"],
  ["CREATE TRIGGER u AFTER INSERT ON t BEGIN SELECT * FROM dbstat; END", "dbstat"],
  ["CREATE VIRTUAL TABLE u USING fts5(n, content='t')", "content option"]
])("a definition that cannot work is rejected: %s", (sql, message) => {
  assert.include(errorOf(databaseWith("CREATE TABLE t (n)"), sql), message)
})

describe("PRAGMA foreign_keys = OFF in a transaction", () => {
  const setup = [
    "CREATE TABLE parent (id INTEGER PRIMARY KEY, boss REFERENCES parent)",
    "CREATE TABLE a (id INTEGER PRIMARY KEY REFERENCES parent ON DELETE CASCADE ON UPDATE CASCADE)",
    "CREATE TABLE b (id REFERENCES parent ON DELETE SET NULL ON UPDATE SET NULL)",
    "CREATE TABLE c (id REFERENCES a ON DELETE CASCADE)",
    "CREATE TABLE d (id REFERENCES parent ON DELETE RESTRICT DEFERRABLE INITIALLY DEFERRED)",
    "INSERT INTO parent VALUES (1, NULL), (2, NULL)",
    ...["a", "b", "c"].map((table) => `INSERT INTO ${table} VALUES (1), (2)`),
    "INSERT INTO d VALUES (1)"
  ]
  const content = `SELECT ${
    ["parent", "a", "b", "c", "d"].map((table) => `(SELECT json_group_array(id) FROM ${table})`).join(" || ")
  }`
  const rebuild = (table: string, columns: string) => [
    `CREATE TABLE new (${columns})`,
    `INSERT INTO new (id) SELECT id FROM ${table}`,
    `DROP TABLE ${table}`,
    `ALTER TABLE new RENAME TO ${table}`
  ]
  const [off, on] = ["PRAGMA foreign_keys=OFF", "PRAGMA foreign_keys=ON"]
  const parent = rebuild("parent", "id INTEGER PRIMARY KEY")

  it.each([
    [off, ...parent, on],
    ["PRAGMA defer_foreign_keys=ON", off, ...parent, on, "PRAGMA defer_foreign_keys=OFF"],
    ["DELETE FROM parent WHERE id = 2", off, ...parent, on],
    [off, ...parent, on, "DELETE FROM parent WHERE id = 2"],
    [off, "DELETE FROM parent WHERE id IN (SELECT id FROM a WHERE id = 1)", on],
    [off, "UPDATE parent SET id = id + 10", "INSERT INTO a VALUES (7)"],
    [off, "REPLACE INTO parent VALUES (1, 2)"]
  ])("has the effect that it has outside a transaction in SQLite: %#", (...statements) => {
    const [one, plain] = [databaseWith(...setup), new DatabaseSync(":memory:")]
    plain.exec([...setup, ...statements].join(";"))
    assert.isUndefined(errorOf(one, ...statements))
    assert.strictEqual(one.value(content), Object.values(plain.prepare(content).get() ?? {})[0])
    assert.include(errorOf(one, "INSERT INTO b VALUES (99)"), "FOREIGN KEY")
  })

  it("keeps child rows in a rebuild that follows ON, as Drizzle generates it", () => {
    const one = databaseWith(...setup)
    assert.isUndefined(errorOf(one, off, ...parent, on, ...rebuild("a", "id INTEGER PRIMARY KEY")))
    assert.strictEqual(one.value("SELECT count(*) FROM c"), 2)
  })

  it("ends at ON, is rejected alone, and does not hide a violation from defer_foreign_keys", () => {
    const one = databaseWith(...setup)
    assert.include(errorOf(one, off, on, "INSERT INTO b VALUES (99)"), "FOREIGN KEY")
    assert.include(errorOf(one, off), "Sql.withoutForeignKeys")
    assert.include(errorOf(one, "PRAGMA defer_foreign_keys=ON", "INSERT INTO b VALUES (99)"), "FOREIGN KEY")
    assert.isUndefined(
      errorOf(one, "PRAGMA defer_foreign_keys=ON", "INSERT INTO b VALUES (9)", "INSERT INTO parent (id) VALUES (9)")
    )
  })

  it("names the way forward if a parent table does not exist yet", () => {
    const one = databaseWith("CREATE TABLE child (id REFERENCES parent)")
    assert.include(errorOf(one, off, "INSERT INTO child VALUES (1)"), "Sql.withoutForeignKeys")
  })

  it("rejects a delete from a table that cascades to itself", () => {
    const one = databaseWith(
      "CREATE TABLE t (id INTEGER PRIMARY KEY, up REFERENCES t ON DELETE CASCADE)",
      "INSERT INTO t VALUES (1, NULL), (2, 1)"
    )
    assert.include(errorOf(one, off, "DELETE FROM t WHERE id = 1"), "Sql.withoutForeignKeys")
    assert.strictEqual(one.value("SELECT count(*) FROM t"), 2)
  })

  const cascading = [
    "CREATE TABLE t (id INTEGER PRIMARY KEY, name UNIQUE, up REFERENCES t ON DELETE CASCADE ON UPDATE SET NULL)",
    "INSERT INTO t VALUES (1, 'a', NULL), (2, 'b', 1), (3, 'c', 2)",
    "CREATE TABLE p (id INTEGER PRIMARY KEY)",
    "CREATE TABLE c (id, p REFERENCES p ON DELETE CASCADE)",
    "INSERT INTO p VALUES (1)",
    "INSERT INTO c VALUES (1, 1), (2, 1)"
  ]
  const trigger = (event: string) => `CREATE TRIGGER g AFTER ${event} BEGIN DELETE FROM p; END`
  const rows = "SELECT (SELECT json_group_array(json_array(id, up)) FROM t) || (SELECT json_group_array(id) FROM c)"

  it.each([
    ["REPLACE INTO t VALUES (1, 'z', NULL)"],
    ["INSERT INTO t VALUES (9, 'a', NULL) ON CONFLICT (name) DO UPDATE SET id = 9"],
    ["UPDATE OR FAIL t SET id = id + 10, name = 'same'"],
    [trigger("INSERT ON c"), "INSERT INTO c VALUES (3, NULL)"],
    [trigger("UPDATE ON c"), "UPDATE c SET id = 7 WHERE id = 1"],
    [trigger("DELETE ON c"), "DELETE FROM c WHERE id = 1"]
  ])("rejects a write whose action could change the statement's own table: %#", (...statements) => {
    const one = databaseWith(...cascading, ...statements.slice(0, -1))
    const before = one.value(rows)
    const { command, execute } = one.begin()
    execute(off)
    assert.include(JSON.stringify(execute(statements.at(-1) ?? "")), "Sql.withoutForeignKeys")
    assert.isArray(summarize(one.apply(command())[0]))
    assert.strictEqual(one.value(rows), before)
  })

  it.each([
    ["INSERT INTO t VALUES (4, 'd', 9)"],
    ["UPDATE t SET name = name || '!'"],
    ["UPDATE c SET id = 7, p = 9"],
    [trigger("INSERT ON t"), "INSERT INTO t VALUES (4, 'd', 1)"]
  ])("accepts a write without an action on the statement's own table: %#", (...statements) => {
    const [one, plain] = [databaseWith(...cascading), new DatabaseSync(":memory:")]
    plain.exec([...cascading, off, ...statements].join(";"))
    assert.isUndefined(errorOf(one, off, ...statements))
    assert.strictEqual(one.value(rows), Object.values(plain.prepare(rows).get() ?? {})[0])
  })
})

it.each([
  "UPDATE t SET n = 2 WHERE n = 1",
  "DELETE FROM t WHERE n = 1",
  "INSERT INTO t SELECT n FROM t WHERE n = 1"
])("EXPLAIN returns the plan of a write and changes nothing: %s", (write) => {
  const one = databaseWith("CREATE TABLE t (n)", "CREATE INDEX by_n ON t (n)", "INSERT INTO t VALUES (1)")
  const explain = `EXPLAIN QUERY PLAN ${write}`
  assert.include(JSON.stringify(one.read(explain)), "by_n")
  assert.property(one.read(`EXPLAIN ${write}`), "rows")
  assert.include(one.value(write), "read-only")
  const { command, execute } = one.begin()
  assert.include(JSON.stringify(execute(explain)), "by_n")
  assert.isArray(summarize(one.apply(command())[0]))
  assert.deepStrictEqual(one.tablesOf(explain), [])
  assert.strictEqual(one.value("SELECT group_concat(n) FROM t"), "1")
})

it("last_insert_rowid() is rejected outside a transaction, and works in a batch and in a trigger", () => {
  const one = databaseWith(
    "CREATE TABLE t (n)",
    "CREATE TABLE u (n)",
    "CREATE TRIGGER c AFTER INSERT ON t BEGIN INSERT INTO u VALUES (last_insert_rowid()); END"
  )
  assert.include(one.value("SELECT last_insert_rowid()"), "RETURNING")
  assert.include(errorOf(one, "INSERT INTO u VALUES (last_insert_rowid())"), "RETURNING")
  assert.isUndefined(errorOf(one, "INSERT INTO t (rowid) VALUES (7)"))
  assert.isUndefined(errorOf(one, "INSERT INTO t VALUES (1)", "INSERT INTO u VALUES (last_insert_rowid())"))
  assert.strictEqual(one.value("SELECT group_concat(n) FROM u"), "7,8,8")
})

it.each([
  "PRAGMA recursive_triggers = ON",
  "PRAGMA defer_foreign_keys = ON nonsense",
  "PRAGMA defer_foreign_keys = OFF nonsense"
])("a deferred foreign key violation fails the commit after the handled error of %s", (pragma) => {
  const one = databaseWith(
    "CREATE TABLE parent (id INTEGER PRIMARY KEY)",
    "CREATE TABLE child (id REFERENCES parent DEFERRABLE INITIALLY DEFERRED)"
  )
  const transaction = one.begin()
  transaction.execute("INSERT INTO child VALUES (7)")
  assert.property(transaction.execute(pragma), "rejection")
  assert.strictEqual(summarize(one.apply(transaction.command())[0]), "FOREIGN KEY constraint failed")
})

describe("a write does not depend on what its connection has run before", () => {
  it("if the same SQL has run without foreign keys", () => {
    const one = databaseWith(
      "CREATE TABLE users (name PRIMARY KEY, born CHECK (date(born) IS born))",
      "CREATE TABLE posts (author REFERENCES users ON UPDATE CASCADE, edited)",
      "CREATE TRIGGER touch AFTER UPDATE OF author ON posts BEGIN UPDATE posts SET edited = date('now'); END",
      "INSERT INTO users VALUES ('x', '2000-01-01')",
      "INSERT INTO posts VALUES ('x', NULL)"
    )
    const rename = "UPDATE users SET name = name || 'y'"
    one.begin(true).execute(rename)
    assert.sameMembers([...one.tablesOf(rename)], ["users", "posts"])
    assert.strictEqual(one.value("SELECT author || ' ' || edited FROM posts"), "xy 2026-01-01")
  })

  it("if another transaction has failed to defer foreign keys", () => {
    const one = databaseWith(
      "CREATE TABLE parent (id INTEGER PRIMARY KEY)",
      "CREATE TABLE child (id REFERENCES parent)"
    )
    assert.include(JSON.stringify(one.begin().execute("PRAGMA defer_foreign_keys = ON DELETE FROM parent")), "syntax")
    assert.include(JSON.stringify(one.begin().execute("INSERT INTO child VALUES (7)")), "FOREIGN KEY")
  })

  it.each([
    ["it is abandoned", (one: OneDatabase, sql: string) => one.begin().execute(sql)],
    ["its command fails", (one: OneDatabase, sql: string) => errorOf(one, sql, "SELECT nonsense")],
    ["it is undone", (one: OneDatabase, sql: string) => errorOf(one, "SAVEPOINT s", sql, "ROLLBACK TO s")]
  ])("if an FTS5 option was set and %s", (_, attempt) => {
    const setup = ["CREATE VIRTUAL TABLE f USING fts5(t)", "INSERT INTO f VALUES ('a'), ('b'), ('c')"]
    const [one, other] = [databaseWith(...setup), databaseWith(...setup)]
    for (const weight of [10, 20]) {
      attempt(one, `INSERT INTO f (f, rank) VALUES ('rank', 'bm25(${weight})')`)
      const rankOf = (each: OneDatabase) => summarize(each.run("SELECT rank FROM f('a')")[0])
      assert.deepStrictEqual(rankOf(one), rankOf(other))
    }
  })

  it("if it is the first to read an R*Tree table that has the largest row ID", () => {
    const one = databaseWith(
      "CREATE VIRTUAL TABLE geo USING rtree(id, x0, x1)",
      "INSERT INTO geo VALUES (9223372036854775807, 5, 5)",
      "CREATE TABLE t (n)"
    )
    assert.isUndefined(errorOf(one, "SELECT 1", "INSERT INTO t SELECT last_insert_rowid() FROM geo"))
    assert.include(errorOf(one, "INSERT INTO geo VALUES (NULL, 1, 1)"), "maximum row id")
  })

  it.each([false, true])("if it reads an R*Tree table while foreign keys are off (read before: %s)", (wasRead) => {
    const one = databaseWith(
      "CREATE TABLE users (id INTEGER PRIMARY KEY)",
      "CREATE TABLE places (owner REFERENCES users ON DELETE CASCADE, x)",
      "CREATE VIRTUAL TABLE geo USING rtree(id, x0, x1)",
      "INSERT INTO users VALUES (1)",
      "INSERT INTO places VALUES (1, NULL)",
      "INSERT INTO geo VALUES (1, 5, 5)",
      "CREATE INDEX by_owner ON places (owner)"
    )
    if (wasRead) one.read("SELECT * FROM geo")
    const update = "UPDATE places SET x = (SELECT x0 FROM geo) WHERE owner = 1"
    assert.isUndefined(errorOf(one, "PRAGMA foreign_keys = OFF", update))
    assert.strictEqual(one.value("SELECT x FROM places"), 5)
  })
})

describe("a result above the cap", () => {
  const endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n)"
  const half = `zeroblob(${maxResultBytes / 2})`

  it("fails a query while it is built", () => {
    const one = databaseWith()
    assert.include(one.value(`${endless} SELECT zeroblob(1000000) FROM n`), "sql.stream")
    assert.include(one.value("SELECT zeroblob(900000000)"), "too big")
    assert.strictEqual(one.value("SELECT 1"), 1)
  })

  it("undoes a write, and counts all statements of a batch", () => {
    const one = databaseWith("CREATE TABLE t (n)")
    assert.include(errorOf(one, `INSERT INTO t VALUES (1), (2) RETURNING ${half}`), "sql.stream")
    assert.include(errorOf(one, "INSERT INTO t VALUES (1)", `SELECT ${half}`, `SELECT ${half}`), "sql.stream")
    assert.strictEqual(one.value("SELECT count(*) FROM t"), 0)
  })
})

it("statements on the whole database skip or accept the internal tables", () => {
  databaseWith("CREATE TABLE t (n UNIQUE)", "REINDEX", "ANALYZE", "PRAGMA integrity_check")
})

it("a restore reports every table and view", () => {
  const [source, target] = [
    databaseWith("CREATE TABLE Users (n)", "CREATE VIEW v AS SELECT * FROM users"),
    new OneDatabase()
  ]
  const { index } = source.database.describe()
  assert.isTrue(target.database.beginRestore(index))
  target.database.writeRestore(new Attachment([source.database.serialize()]))
  assert.includeMembers([...target.database.finishRestore()], ["Users", "users", "v"])
})

it("changed tables are reported with their views, also in lower case", () => {
  const one = databaseWith(
    "CREATE TABLE Users (n)",
    "CREATE VIEW Active AS SELECT * FROM \"USERS\"",
    "CREATE VIEW top AS SELECT * FROM active",
    "CREATE VIEW other AS SELECT 1"
  )
  assert.sameMembers([...one.tablesOf("INSERT INTO users VALUES (1)")], ["Users", "users", "Active", "active", "top"])
  assert.includeMembers([...one.tablesOf("ALTER TABLE users ADD COLUMN m")], ["users", "top"])
})

describe("the upgrade", () => {
  it("rebuilds indexes on changed functions, and makes open transactions validate", () => {
    const one = new OneDatabase()
    one.run(
      "CREATE TABLE t (at, tag AS ('at-' || unixepoch(at)) UNIQUE)",
      "CREATE INDEX i ON t (unixepoch(at) / 3600)",
      "INSERT INTO t VALUES ('2026-03-01 10:20:30')"
    )
    const transaction = one.begin()
    transaction.execute("DELETE FROM t RETURNING tag")
    one.upgrade()
    assert.strictEqual(one.value("PRAGMA integrity_check"), "ok")
    assert.strictEqual(summarize(one.apply(transaction.command())[0]), "conflict")
    assert.strictEqual(one.value("SELECT count(*) FROM t INDEXED BY i WHERE unixepoch(at) / 3600 = 492322"), 1)
  })

  it("is rejected, and changes nothing, if a rebuilt index is not unique", () => {
    const one = new OneDatabase()
    one.run(
      "CREATE TABLE t (at)",
      "CREATE UNIQUE INDEX i ON t (unixepoch(at) / 3600)",
      "INSERT INTO t VALUES ('2026-03-01 10:20'), ('2026-03-01 10:30')"
    )
    assert.include(summarize(one.upgrade()), "UNIQUE constraint failed: index 'i'")
    assert.strictEqual(one.database.format().version, 1)
    assert.strictEqual(one.value("SELECT typeof(unixepoch())"), "real")
    assert.strictEqual(one.value("PRAGMA integrity_check"), "ok")
  })

  it.each([1, 2])("a row that version 1 indexed by the clock fails only its statement, at version %i", (version) => {
    const one = new OneDatabase()
    one.run(
      "CREATE TABLE t (due)",
      "CREATE INDEX i ON t (due) WHERE due < unixepoch('subsec')",
      "INSERT INTO t VALUES (2e9)"
    )
    if (version === 2) one.upgrade()
    const [result] = one.apply(command({ ...request("DELETE FROM t WHERE rowid = 1"), at: 3e12 }))
    assert.include(summarize(result), "drop the index")
    assert.isUndefined(errorOf(one, "DROP INDEX i", "DELETE FROM t"))
  })
})

it("reports a change to the virtual tables that read a written table", () => {
  const one = new OneDatabase()
  one.run(
    "CREATE VIRTUAL TABLE search USING fts5(body)",
    "CREATE VIRTUAL TABLE terms USING fts5vocab(search, row)"
  )
  assert.include(one.tablesOf("INSERT INTO search (rowid, body) VALUES (1, 'a')"), "terms")
})
