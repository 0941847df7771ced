/** SQLite files as applications have them, and their content as plain SQLite reads it. */
import { DatabaseSync } from "node:sqlite"

export const exec = (file: string, sql: string, prepare: (database: DatabaseSync) => void = () => {}): void => {
  using database = new DatabaseSync(file, {
    enableForeignKeyConstraints: false,
    enableDoubleQuotedStringLiterals: true
  })
  prepare(database)
  database.exec(sql)
}

/** One of each kind of object, with gaps in the row IDs, and indexes on functions that members replace. */
export const application = `
  PRAGMA user_version = 42; PRAGMA application_id = 7;
  CREATE TABLE accounts (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT UNIQUE COLLATE NOCASE, opened, rate REAL);
  CREATE INDEX by_day ON accounts (unixepoch(opened) / 86400);
  CREATE INDEX by_rate ON accounts (exp(rate), sinh(rate)) WHERE rate > 0;
  CREATE TABLE audit (text);
  CREATE TABLE tags (account REFERENCES accounts ON DELETE CASCADE, tag, PRIMARY KEY (account, tag)) WITHOUT ROWID;
  CREATE VIRTUAL TABLE search USING fts5(name);
  CREATE VIRTUAL TABLE places USING rtree(id, low, high);
  CREATE VIEW names AS SELECT name FROM accounts;
  CREATE TRIGGER opened AFTER INSERT ON accounts BEGIN
    INSERT INTO audit VALUES ('opened ' || new.name); INSERT INTO search (rowid, name) VALUES (new.id, new.name);
  END;
  WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 200)
    INSERT INTO accounts (name, opened, rate) SELECT 'größe 😀 ' || i, date('2020-01-01', i || ' days'), i / 7.0 FROM n;
  INSERT INTO tags VALUES (1, x'00ff'), (2, 9223372036854775807); INSERT INTO places VALUES (1, 0, 1);
  DELETE FROM accounts WHERE id > 190; DELETE FROM audit WHERE rowid % 3 = 0; ANALYZE`

/** The settings, the schema, all rows with their IDs, and the result of an integrity check. */
export const contentOf = (file: string) => {
  using database = new DatabaseSync(file, { readOnly: true, readBigInts: true, returnArrays: true })
  const all = (sql: string) => database.prepare(sql).all().map((row) => Object.values(row))
  const pragmas = ["user_version", "application_id", "encoding", "page_size", "auto_vacuum", "integrity_check"]
  const tables = all("SELECT name, wr FROM pragma_table_list WHERE schema = 'main' AND type IN ('table', 'virtual')")
    .filter(([name]) => name !== "sqlite_schema")
  return {
    pragmas: Object.fromEntries(pragmas.map((name) => [name, all(`PRAGMA ${name}`).join()])),
    schema: all("SELECT type, name, sql FROM sqlite_schema ORDER BY name"),
    rows: Object.fromEntries(tables.map(([name, wr]) => [name, all(`SELECT ${wr ? "" : "rowid, "}* FROM "${name}"`)]))
  }
}
