/** Random statement generators for a small schema. Many of the statements fail by design. */
import type { Value } from "../src/internal/statements/protocol/statement.ts"

/** A seeded generator of integers below a limit. */
export const seededRandom = (seed: number) => {
  let state = seed * 2_654_435_761 >>> 0
  return (limit: number): number => {
    state = Math.imul(state ^ state >>> 15, 2_246_822_519) + 3_266_489_917 >>> 0
    return ((state ^ state >>> 13) >>> 0) % limit
  }
}

export const schema = [
  "CREATE TABLE a (id INTEGER PRIMARY KEY, n INTEGER CHECK (n > -50), at TEXT DEFAULT CURRENT_TIMESTAMP, r DEFAULT (random()))",
  "CREATE TABLE b (x TEXT, y)",
  "CREATE TABLE c (k TEXT PRIMARY KEY, v INTEGER UNIQUE) WITHOUT ROWID",
  "CREATE TABLE l (id INTEGER PRIMARY KEY AUTOINCREMENT, what TEXT, a INTEGER REFERENCES a(id) ON DELETE CASCADE)",
  `CREATE TRIGGER ta AFTER UPDATE ON a BEGIN
    INSERT INTO l (what, a) VALUES (hex(randomblob(3)) || datetime('now'), new.id); END`,
  "CREATE TRIGGER tb BEFORE DELETE ON b WHEN old.y = 7 BEGIN SELECT RAISE(ROLLBACK, 'seven'); END",
  "CREATE TRIGGER tc BEFORE INSERT ON b WHEN new.y = 8 BEGIN SELECT RAISE(FAIL, 'eight'); END",
  "CREATE TABLE g (id INTEGER PRIMARY KEY, n INTEGER, d INTEGER GENERATED ALWAYS AS (n * 2) STORED)",
  "CREATE INDEX day ON a (date(at))"
]

/** With a virtual table, each command needs its own SQLite transaction. */
export const virtualTables = [
  "CREATE VIRTUAL TABLE f USING fts5(text)",
  "CREATE VIRTUAL TABLE older USING fts4(text)",
  "CREATE VIRTUAL TABLE boxes USING rtree(id, low, high)",
  "CREATE VIRTUAL TABLE words USING fts5(x)",
  "CREATE TRIGGER tw AFTER INSERT ON b BEGIN INSERT INTO words VALUES (new.x); END"
]

export type Sent = readonly [sql: string, ...params: ReadonlyArray<Value>]

/** `random(n)` returns an integer below `n`. */
export const statements = (random: (limit: number) => number): ReadonlyArray<() => Sent> => {
  const n = () => random(12)
  return [
    () => ["INSERT INTO a (n) VALUES (?) RETURNING id", n()],
    () => ["INSERT INTO a (n) VALUES (?)", n()],
    () => ["UPDATE a SET n = n - ? WHERE id = ?", 20, n()],
    () => ["UPDATE a SET n = n + 1 WHERE id = ?", n()],
    () => ["SELECT n FROM a WHERE id = ?", n()],
    () => ["SELECT count(*), sum(n) FROM a"],
    () => ["SELECT * FROM a WHERE n > ? LIMIT 3", n()],
    () => ["SELECT count(*) FROM a WHERE date(at) = date('now')"],
    () => ["DELETE FROM a WHERE id = ?", n()],
    () => ["INSERT INTO b VALUES (?, ?)", `x${n()}`, n()],
    () => ["INSERT INTO b VALUES (?, ?), ('fails', 8)", new Uint8Array([n(), 0, 255]), n() / 3],
    () => ["INSERT INTO b SELECT what, id FROM l ORDER BY id LIMIT 2"],
    () => ["DELETE FROM b WHERE y = ?", n()],
    () => ["DELETE FROM b WHERE rowid % 3 = 0 AND y <> 7"],
    () => ["SELECT rowid, * FROM b WHERE x = ?", `x${n()}`],
    () => ["INSERT OR REPLACE INTO c VALUES (?, ?)", `k${n()}`, n()],
    () => ["INSERT OR ROLLBACK INTO c VALUES (?, ?)", `k${n()}`, n()],
    () => ["INSERT OR FAIL INTO c SELECT 'z' || id, n FROM a"],
    () => ["INSERT INTO c VALUES (?, ?) ON CONFLICT DO UPDATE SET v = v + 100 RETURNING *", `k${n()}`, n()],
    () => ["WITH d AS (SELECT max(id) AS m FROM a) UPDATE a SET n = n + 1 WHERE id IN (SELECT m FROM d)"],
    () => ["WITH d AS (SELECT id FROM a) SELECT count(*) FROM d"],
    () => ["SELECT v FROM c WHERE k = ?", `k${n()}`],
    () => ["INSERT INTO g (n) VALUES (last_insert_rowid() + changes())"],
    () => ["INSERT INTO g (n) VALUES (9007199254740993) RETURNING n"],
    () => ["INSERT INTO g (n) VALUES (?)", 2n ** 60n + BigInt(n())],
    () => ["INSERT OR IGNORE INTO g (id, n) VALUES (?, unixepoch('subsec'))", 2n ** 60n + BigInt(n())],
    () => ["INSERT INTO b SELECT name, ncol FROM pragma_table_list LIMIT 2"],
    () => ["SELECT random() AS r, julianday('now') AS j, exp(?) AS e", n() / 7],
    () => [`CREATE TABLE IF NOT EXISTS t${n()} (id INTEGER PRIMARY KEY, p INTEGER)`],
    // A deferred key disables batching like a virtual table, so it exists only about a third of the time.
    () => ["CREATE TABLE IF NOT EXISTS o (p REFERENCES a(id) DEFERRABLE INITIALLY DEFERRED)"],
    () => ["INSERT INTO o VALUES (?)", n()],
    () => ["INSERT INTO o SELECT max(id) + ? FROM a", random(2)],
    () => ["DROP TABLE IF EXISTS o"],
    () => ["DROP TABLE IF EXISTS o"],
    () => [`DROP TABLE IF EXISTS t${n()}`],
    () => [`INSERT INTO t${n()} (p) VALUES (?)`, n()],
    () => [`ALTER TABLE t${n()} ADD COLUMN q${random(3)}`],
    () => [`CREATE INDEX IF NOT EXISTS i${n()} ON a (n)`],
    () => [`DROP INDEX IF EXISTS i${n()}`],
    () => ["ANALYZE"],
    // No ORDER BY: the same SQLite version must return the same order for the same data.
    () => ["INSERT INTO b SELECT at, n FROM a WHERE n > ? AND id > ? LIMIT 2", n(), n()],
    () => ["UPDATE b SET x = (SELECT a.id FROM a JOIN b AS z ON a.n = z.y LIMIT 1) WHERE y = ?", n()],
    () => ["COMMIT"],
    () => ["PRAGMA user_version = 3"],
    () => ["SELECT nonsense"],
    () => ["SAVEPOINT s"],
    () => ["ROLLBACK TO s"],
    () => ["RELEASE s"]
  ]
}

/** Statements on `virtualTables`. */
export const searching = (random: (limit: number) => number): ReadonlyArray<() => Sent> => {
  const n = () => random(12)
  return [
    () => ["INSERT INTO f VALUES (?)", `word${n()} word${n()}`],
    () => ["SELECT rowid FROM f WHERE f MATCH ?", `word${n()}`],
    () => ["DELETE FROM f WHERE rowid = ?", n()],
    () => ["INSERT INTO older VALUES (?)", `word${n()} word${n()}`],
    () => ["INSERT INTO g (n) SELECT count(*) FROM older WHERE older MATCH ?", `word${n()}`],
    () => ["INSERT INTO boxes VALUES (NULL, ?, 9)", n()],
    () => ["SELECT id FROM boxes WHERE low < ?", n()],
    () => ["UPDATE words SET x = ? WHERE rowid = ?", `x${n()}`, n()],
    () => ["SELECT x, rank FROM words WHERE words MATCH ? ORDER BY rank", `x${n()}`],
    () => ["INSERT INTO words (words) VALUES (?)", ["rebuild", "optimize", "integrity-check"][random(3)]!]
  ]
}

/** Statements that change the query planner's inputs, and statements whose result depends on the plan. */
export const planning = (random: (limit: number) => number): ReadonlyArray<() => Sent> => {
  const n = () => random(12)
  return [
    () => ["ANALYZE"],
    () => ["ANALYZE a"],
    () => ["ANALYZE sqlite_schema"],
    () => ["UPDATE sqlite_stat1 SET stat = ?", `${10 ** random(7)} ${1 + random(5)}`],
    () => ["INSERT INTO sqlite_stat1 VALUES ('a', ?, '1000 1')", `i${n()}`],
    () => ["DELETE FROM sqlite_stat1 WHERE idx = ?", `i${n()}`],
    () => ["DROP TABLE IF EXISTS sqlite_stat1"],
    () => ["REINDEX"],
    () => ["PRAGMA optimize"],
    () => [`CREATE INDEX IF NOT EXISTS i${n()} ON b (y)`],
    () => [`CREATE INDEX IF NOT EXISTS i${n()} ON a (n, at)`],
    () => ["CREATE UNIQUE INDEX IF NOT EXISTS u ON a (n)"],
    () => ["DROP TRIGGER IF EXISTS ta"],
    () => ["ALTER TABLE a RENAME COLUMN r TO s"],
    () => ["ALTER TABLE a RENAME COLUMN s TO r"],
    () => [`CREATE TABLE IF NOT EXISTS t${n()} AS SELECT id, n AS p FROM a WHERE n > 2 LIMIT 3`],
    () => ["INSERT INTO b SELECT a.at, b.y FROM a JOIN b ON a.n = b.y WHERE a.id > ? LIMIT 2", n()],
    () => ["DELETE FROM b WHERE rowid IN (SELECT b.rowid FROM a JOIN b ON a.n = b.y LIMIT 3)"],
    () => ["EXPLAIN QUERY PLAN SELECT * FROM a JOIN b ON a.n = b.y WHERE a.n > ?", n()],
    () => ["EXPLAIN SELECT * FROM a"]
  ]
}
