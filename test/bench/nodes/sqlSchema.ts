/** The tables and initial rows of the SQL workloads, for every subject. */
export const accounts = 1000
export const products = 10_000

export const randomBelow = (count: number): number => Math.floor(Math.random() * count)

export const randomAccount = (): number => randomBelow(accounts)

const fill = (
  table: string,
  count: number,
  columns: string
): string => `INSERT INTO ${table} WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < ${
  count - 1
})
   SELECT ${columns} FROM n`

/** `generated` is the type of a key that the database generates. */
const statements = (generated: string): ReadonlyArray<string> => [
  `CREATE TABLE items (id ${generated} PRIMARY KEY, name TEXT, amount INTEGER)`,
  "CREATE TABLE accounts (id INTEGER PRIMARY KEY, balance INTEGER, credits INTEGER)",
  "CREATE TABLE products (id INTEGER PRIMARY KEY, price INTEGER, sold INTEGER CHECK (sold >= 0))",
  `CREATE TABLE orders (id ${generated} PRIMARY KEY, account INTEGER NOT NULL REFERENCES accounts, total INTEGER,
   created TIMESTAMP DEFAULT CURRENT_TIMESTAMP)`,
  "CREATE INDEX orders_account ON orders (account, created)",
  `CREATE TABLE lines (id ${generated} PRIMARY KEY, parent INTEGER NOT NULL REFERENCES orders ON DELETE CASCADE,
   product INTEGER NOT NULL REFERENCES products)`,
  "CREATE INDEX lines_parent ON lines (parent)",
  "CREATE INDEX lines_product ON lines (product)",
  fill("accounts", accounts, "i, 100, 0"),
  fill("products", products, "i, 100 + i % 900, 0")
]

export const sqlite = statements("INTEGER")

export const postgres = [...statements("SERIAL"), "ANALYZE accounts, products"]

const textColumns = Array.from({ length: 7 }, (_, at) => `text${at}`)

/** Eight tables of ten columns. */
const wideTables = Array.from({ length: 8 }, (_, at) => `wide${at}`).flatMap((table) => [
  `CREATE TABLE ${table} (id INTEGER PRIMARY KEY, account INTEGER, edits INTEGER,
   ${textColumns.map((name) => `${name} TEXT`).join()})`,
  fill(table, accounts, `i, i, 0, ${textColumns.map(() => "'some text of row ' || i").join()}`)
])

/** Adds the wide tables if the program's argument `schema` is `wide`. */
export const extend = (base: ReadonlyArray<string>, schema: string | undefined): ReadonlyArray<string> =>
  schema === "wide" ? [...base, ...wideTables] : base
