/** Writes of a transaction, each with the queries through `db` that it makes fail, and with others that it allows. */
import * as Drizzle from "@effect-raft/sql/DrizzlePromise"
import { expect } from "@effect/vitest"
import { Effect } from "effect"
import { inspect } from "node:util"

const schema = `
  CREATE TABLE settings (id, tax); INSERT INTO settings VALUES (1, 20);
  CREATE TABLE "Products" (id INTEGER PRIMARY KEY, price, name); INSERT INTO products VALUES (1, 100, 'pen');
  CREATE TABLE orders (id INTEGER PRIMARY KEY AUTOINCREMENT, product REFERENCES products ON DELETE CASCADE);
  CREATE TABLE lines (parent REFERENCES orders ON DELETE SET NULL);
  INSERT INTO orders VALUES (1, 1); INSERT INTO lines VALUES (1);
  CREATE TABLE audit (n);
  CREATE TRIGGER audit AFTER UPDATE OF price ON products BEGIN INSERT INTO audit VALUES (1); END;
  CREATE VIEW prices AS SELECT id, price FROM products; CREATE VIEW cheap AS SELECT 1 FROM prices WHERE price < 5;
  CREATE TRIGGER reprice INSTEAD OF DELETE ON prices BEGIN UPDATE products SET price = 0; END;
  CREATE VIEW taxed AS SELECT tax FROM settings JOIN products USING (id);
  CREATE VIRTUAL TABLE search USING fts5(name, content = products, content_rowid = id);
  CREATE VIRTUAL TABLE notes USING fts5(body); CREATE VIRTUAL TABLE words USING fts5vocab(notes, row);
  CREATE VIRTUAL TABLE boxes USING rtree(id, x, y)`

/** A query is given by the text after `FROM`. */
const cases: ReadonlyArray<readonly [writes: ReadonlyArray<string>, refused: Array<string>, allowed: Array<string>]> = [
  [
    ["UPDATE products SET price = 1"],
    ["PRODUCTS", "prices", "cheap", "audit", "taxed", "settings NATURAL JOIN products", "search"],
    ["settings AS products", "orders", "notes", "json_each('[1]')", "pragma_table_info('products')", "sqlite_schema"]
  ],
  [["UPDATE products SET name = 'ink'"], ["products"], ["audit"]],
  [["DELETE FROM products"], ["orders", "lines"], ["audit"]],
  [["DELETE FROM prices"], ["products", "audit"], ["orders"]],
  [
    ["INSERT INTO orders (product) SELECT id FROM products"],
    ["orders", "sqlite_sequence WHERE seq = 2"],
    ["products", "lines"]
  ],
  [["INSERT INTO notes VALUES ('word')"], ["notes", "words", "notes_content"], ["search", "boxes"]],
  [["INSERT INTO boxes VALUES (1, 2, 3)"], ["boxes"], ["notes"]],
  [["INSERT INTO products (id) VALUES (1)", "INSERT INTO missing VALUES (1)"], [], ["products"]],
  [["INSERT OR FAIL INTO products (id) VALUES (2), (1)"], ["products"], []],
  [["DELETE FROM lines", "SAVEPOINT a", "DELETE FROM settings", "ROLLBACK TO a"], ["lines"], ["settings"]],
  [["SAVEPOINT a", "DELETE FROM settings", "RELEASE a"], ["settings"], []],
  [["CREATE TABLE copy AS SELECT * FROM settings"], ["copy"], ["settings"]],
  [["UPDATE products SET price = 1", "DROP TRIGGER audit"], ["audit"], ["orders"]]
]

/** Runs each case on the current `SqlClient`. */
export const checkJoinedQueries = Effect.flatMap(Drizzle.make(), (db) =>
  Effect.promise(async () => {
    await db.run(schema)
    const undo = new Error("undo")
    for (const [writes, refused, allowed] of cases) {
      const query = (from: string) => db.all(`SELECT count(*) FROM ${from}`)
      const committed = await Promise.all(allowed.map(query))
      await expect(db.transaction(async (tx) => {
        for (const write of writes) await tx.run(write).catch(() => {})
        for (const from of refused) {
          expect(inspect(await query(from).catch(inspect)), `${writes}: ${from}`).toContain("tx, not db")
        }
        expect(await Promise.all(allowed.map(query))).toEqual(committed)
        throw undo
      })).rejects.toBe(undo)
    }
  }))
