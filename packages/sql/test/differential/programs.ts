/**
 * Random SQL programs whose results do not depend on timing, and their interpreter.
 *
 * Concurrent statements of a transaction run in the order in which they were issued, so they can be arbitrary. Where
 * the order is open, statements insert rows with fresh keys, which commutes.
 */
import { Cause, Effect, Exit, Fiber, Latch, Random, Stream } from "effect"
import { SqlClient, SqlError } from "effect/sql"
import { maxCommandBytes } from "./plainSqlite.ts"

interface Sql {
  readonly text: string
  readonly params: ReadonlyArray<unknown>
}

export type Program =
  | { readonly kind: "rows" | "values" | "stream"; readonly sql: Sql }
  | { readonly kind: "batch"; readonly all: ReadonlyArray<Sql> }
  | { readonly kind: "concurrent" | "transaction"; readonly all: ReadonlyArray<Program> }
  | { readonly kind: "caught"; readonly program: Program }
  | { readonly kind: "fail" }
  /** A transaction that is interrupted after `ticks` scheduler ticks, often with a statement in flight. */
  | { readonly kind: "interrupted"; readonly all: ReadonlyArray<Sql>; readonly ticks: number }
  /** A transaction with a fiber that runs a statement after the transaction has ended. */
  | { readonly kind: "outlived"; readonly sql: Sql }

const schema = [
  "CREATE TABLE item (id INTEGER PRIMARY KEY, tag INTEGER UNIQUE, n INTEGER NOT NULL CHECK (n < 40), value)",
  "CREATE TABLE part (id INTEGER PRIMARY KEY, item REFERENCES item ON DELETE CASCADE)",
  "CREATE TABLE fresh (id INTEGER PRIMARY KEY, value)",
  "CREATE TABLE edge (id INTEGER PRIMARY KEY, a UNIQUE, b)",
  "CREATE TRIGGER checks BEFORE INSERT ON edge WHEN new.a = 7 BEGIN SELECT RAISE(ABORT, 'seven'); END",
  "CREATE VIEW counters AS SELECT changes() AS changed, last_insert_rowid() AS last",
  "CREATE TABLE seen (changed DEFAULT (changes()), last DEFAULT (last_insert_rowid()))",
  "CREATE TRIGGER unlucky BEFORE INSERT ON item WHEN new.n = 13 BEGIN SELECT RAISE(ROLLBACK, 'unlucky'); END"
]

/** Only the later programs create these, because commands share no SQLite transaction once there is a virtual table. */
const modules = { words4: "fts4 (a, b)", words5: "fts5 (a, b)", boxes: "rtree (id, a, b)" }

const oddValues: ReadonlyArray<unknown> = [
  null,
  true,
  false,
  "",
  "'; --",
  "ä😀\n",
  "now",
  "12",
  .1,
  -1.5,
  1e308,
  -Infinity,
  2n ** 63n - 1n,
  -(2n ** 63n),
  new Uint8Array([0]),
  new Uint8Array([
    255,
    0,
    7
  ])
]

class Generator {
  readonly #random: () => number
  #lastKey = 0
  hasVirtualTables = false

  constructor(random: () => number) {
    this.#random = random
  }

  #below(limit: number): number {
    return Math.floor(this.#random() * limit)
  }

  #pick<A>(all: ReadonlyArray<A>): A {
    return all[this.#below(all.length)]!
  }

  #several<A>(make: () => A, max = 4): ReadonlyArray<A> {
    return Array.from({ length: 1 + this.#below(max) }, make)
  }

  readonly #fresh = (): Sql => ({
    text: "INSERT INTO fresh VALUES (?, ?)",
    params: [++this.#lastKey, this.#pick(oddValues)]
  })

  readonly #sql = (): Sql => {
    const [id, other, n, value] = [this.#below(8), this.#below(8), this.#below(15), this.#pick(oddValues)]
    const onConflict = this.#pick(["ABORT", "ABORT", "IGNORE", "REPLACE", "FAIL", "ROLLBACK"])
    const extra = `extra${this.#below(2)}`
    const [text, ...params] = this.#pick<readonly [string, ...ReadonlyArray<unknown>]>([
      [`INSERT OR ${onConflict} INTO item VALUES (?, ?, ?, ?) RETURNING *`, id, other, n, value],
      [`INSERT OR ${onConflict} INTO item VALUES (?, NULL, 1, ?), (?, NULL, ?, 2)`, id, value, other, n],
      ["INSERT INTO item VALUES (?, NULL, ?, ?) ON CONFLICT DO UPDATE SET n = n + 7", id, n, value],
      [`UPDATE OR ${onConflict} item SET n = n + ? WHERE id >= ?`, 2 * n, id],
      ["DELETE FROM item WHERE id = ? RETURNING value", id],
      ["INSERT INTO part (item) VALUES (?) RETURNING id", id],
      ["SELECT * FROM item WHERE id >= ? ORDER BY id", id],
      ["SELECT count(*) AS parts, (SELECT count(*) FROM fresh) AS fresh, ? AS value FROM part", value],
      this.#pick<readonly [string, ...ReadonlyArray<unknown>]>([
        [`CREATE TABLE ${extra} (id INTEGER PRIMARY KEY, item REFERENCES item DEFERRABLE INITIALLY DEFERRED)`],
        [`DROP TABLE ${extra}`],
        [`ALTER TABLE ${extra} ADD COLUMN c${n} DEFAULT ${n}`],
        [`CREATE UNIQUE INDEX IF NOT EXISTS ${extra}_item ON ${extra} (item)`],
        [`INSERT INTO ${extra} (item) VALUES (?)`, id],
        [`SELECT * FROM ${extra} ORDER BY id`],
        ["SELECT FROM"]
      ])
    ])
    return { text, params }
  }

  /** A write with extreme row IDs, and a use of its counters. */
  readonly #counted = (): Program => {
    const [table, module] = this.#pick([["edge"], ...this.hasVirtualTables ? Object.entries(modules) : []])
    const key = table === "boxes" ? "id" : "rowid"
    // Omits -1, which is rejected beside the largest row ID.
    const id = () => this.#pick([-2n, 0n, 1n, 40n, 2n ** 63n - 2n, 2n ** 63n - 1n])
    const rows = this.#several(id, 3).map((each) => `(${each}, ${this.#below(8)}, length(zeroblob(?1)))`)
    const plain = (text: string): Sql => ({ text, params: [] })
    const all = [
      ...module === undefined ? [] : [plain(`CREATE VIRTUAL TABLE IF NOT EXISTS ${table} USING ${module}`)],
      plain(`DELETE FROM ${table} WHERE ${key} = ${id()}`),
      { text: `REPLACE INTO ${table} (${key}, a, b) VALUES ${rows.join()}`, params: [8 + this.#below(1000)] },
      plain(this.#pick(["SELECT * FROM counters", "INSERT INTO seen DEFAULT VALUES"])),
      plain("SELECT * FROM counters")
    ]
    return caught(
      this.#pick<Program>([
        { kind: "batch", all },
        { kind: "transaction", all: all.map((sql) => ({ kind: "rows", sql })) }
      ])
    )
  }

  readonly #leaf = (): Program => ({ kind: this.#pick(["rows", "rows", "values"] as const), sql: this.#sql() })

  /** A transaction of commuting statements that may fail halfway, also for its size. */
  readonly #commuting = (): Program => {
    const tooLarge: Sql = { text: "INSERT INTO fresh VALUES (0, ?)", params: ["x".repeat(2 * maxCommandBytes)] }
    const end = this.#pick<ReadonlyArray<Program>>([[], [], [{ kind: "fail" }], [{ kind: "rows", sql: tooLarge }]])
    const inserts = this.#several((): Program => ({ kind: "rows", sql: this.#fresh() }), 2)
    return caught({ kind: "transaction", all: [...inserts, ...end] })
  }

  /** `depth` is the number of enclosing transactions. */
  program(depth: number): Program {
    const transaction = (): Program => ({ kind: "transaction", all: this.#several(() => this.program(depth + 1)) })
    const choices: ReadonlyArray<() => Program> = [
      this.#leaf,
      () => caught(this.#leaf()),
      () => caught({ kind: "stream", sql: { text: "SELECT * FROM item ORDER BY id", params: [] } }),
      () => caught({ kind: "batch", all: this.#several(this.#sql) }),
      () => ({ kind: "interrupted", all: this.#several(this.#fresh), ticks: this.#below(12) }),
      () => caught({ kind: "outlived", sql: this.#fresh() }),
      this.#commuting,
      this.#counted,
      this.#counted,
      ...depth < 3 ? [transaction, () => caught(transaction())] : [],
      ...depth === 0 ? [transaction, transaction, transaction] : [
        (): Program => ({ kind: "concurrent", all: this.#several(() => caught(this.#leaf()), 5) }),
        (): Program => ({ kind: "concurrent", all: this.#several(this.#commuting, 3) }),
        (): Program => this.#below(3) === 0 ? { kind: "fail" } : this.#leaf()
      ]
    ]
    return this.#pick(choices)()
  }
}

const caught = (program: Program): Program => ({ kind: "caught", program })

export const generate = (seed: number, length: number): Effect.Effect<ReadonlyArray<Program>> =>
  Random.Random.useSync((random) => {
    const generator = new Generator(() => random.nextDoubleUnsafe())
    return Array.from({ length }, (_, at) => {
      generator.hasVirtualTables = at >= length / 2
      return caught(generator.program(0))
    })
  }).pipe(Random.withSeed(seed))

/** Reduces a failure to what an application branches on. */
const describe = (cause: Cause.Cause<unknown>): string => {
  const error = Cause.squash(cause)
  if (Cause.hasDies(cause)) return `defect: ${String(error)}`
  return SqlError.isSqlError(error) ? error.reason._tag : String(error)
}

const run = (sql: SqlClient.SqlClient, program: Program): Effect.Effect<unknown, unknown> => {
  const statement = ({ params, text }: Sql) => sql.unsafe<object>(text, params)
  const runAll = (all: ReadonlyArray<Program>, concurrency = 1) =>
    Effect.forEach(all, (each) => run(sql, each), { concurrency })
  switch (program.kind) {
    case "rows":
      return statement(program.sql)
    case "values":
      return statement(program.sql).values
    case "stream":
      return Stream.runCollect(statement(program.sql).stream)
    case "batch":
      return sql.batch(program.all.map(statement))
    case "concurrent":
      return runAll(program.all, program.all.length)
    case "transaction":
      return sql.withTransaction(runAll(program.all))
    case "caught":
      return Effect.map(
        Effect.exit(run(sql, program.program)),
        Exit.match({ onSuccess: (value) => value, onFailure: describe })
      )
    case "fail":
      return Effect.fail("failed")
    case "interrupted":
      return Effect.gen(function*() {
        const endless = Effect.andThen(Effect.forEach(program.all, statement, { concurrency: 2 }), Effect.never)
        const fiber = yield* Effect.forkChild(sql.withTransaction(endless))
        for (let tick = 0; tick < program.ticks; tick++) yield* Effect.yieldNow
        yield* Fiber.interrupt(fiber)
        return "interrupted"
      })
    case "outlived":
      return Effect.gen(function*() {
        const ended = Latch.makeUnsafe()
        const fiber = yield* sql.withTransaction(Effect.forkChild(ended.whenOpen(statement(program.sql))))
        yield* ended.open
        return yield* Fiber.join(fiber)
      })
  }
}

const serialize = (result: unknown): string =>
  JSON.stringify(result, (_, value: unknown) => {
    if (value instanceof Uint8Array) return `bytes ${value.join()}`
    return typeof value === "bigint" || typeof value === "number" ? `${typeof value} ${value}` : value
  })

/** Runs programs on an empty database. Returns one line for each result, and one for each table afterwards. */
export const trace = Effect.fnUntraced(function*(sql: SqlClient.SqlClient, programs: ReadonlyArray<Program>) {
  for (const text of schema) yield* sql.unsafe(text)
  const lines: Array<string> = []
  for (const program of programs) lines.push(serialize(yield* run(sql, program)))
  // Only internal tables and shadow tables have an underscore.
  const tables = yield* sql<{ name: string }>`
    SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT GLOB '*_*' ORDER BY name`
  for (const { name } of tables) {
    lines.push(`${name} ${serialize(yield* sql`SELECT rowid, * FROM ${sql(name)} ORDER BY 1`)}`)
  }
  return lines
}, Effect.provideService(SqlClient.SafeIntegers, true))

/** Describes the first difference between two traces, or returns undefined if there is none. */
export const firstDifference = (
  programs: ReadonlyArray<Program>,
  expected: ReadonlyArray<string>,
  actual: ReadonlyArray<string>
): string | undefined => {
  const at = [...expected, undefined].findIndex((line, offset) => line !== actual[offset])
  if (at < 0) return undefined
  const program = serialize(programs[at] ?? "the final rows").replaceAll(/x{100,}/g, "x…")
  return `step ${at}: ${program}\nSQLite: ${expected[at]}\nactual: ${actual[at]}`
}
