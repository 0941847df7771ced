/**
 * Judges a history of orders. Each order first inserts one row with a generated key, so the keys name the only possible
 * serial order. Plain SQLite replays the stored attempts in that order, and must give each the results that it saw.
 */
import { assert } from "@effect/vitest"
import { DatabaseSync } from "node:sqlite"

export const schema = `
  CREATE TABLE orders (id INTEGER PRIMARY KEY, attempt TEXT, marks TEXT DEFAULT '');
  CREATE TABLE lines (id INTEGER PRIMARY KEY, parent REFERENCES orders, attempt TEXT);
  CREATE TABLE coupons (code INTEGER PRIMARY KEY, parent REFERENCES orders)`

export const tables = ["orders", "lines", "coupons"].map((table) => `SELECT * FROM ${table} ORDER BY 1`)

export interface Step {
  readonly text: string
  readonly params: ReadonlyArray<string | number>
  /** The rows of a statement that returns rows, and `changes` otherwise. */
  readonly result: ReadonlyArray<unknown> | number | "violation"
}

export interface Attempt {
  readonly name: string
  readonly steps: Array<Step>
}

export interface Call {
  readonly attempts: Array<Attempt>
  /** The highest key that was acknowledged before the call began. */
  readonly after: number
  /** `failed` is the body's own error. `refused` is the client's report that nothing was committed. */
  outcome: "committed" | "failed" | "refused" | "unknown"
}

export const returnsRows = (text: string): boolean => /^SELECT|RETURNING/.test(text)

const rowsOf = (rows: ReadonlyArray<object>) => rows.map((row) => Object.values(row))

const replay = (database: DatabaseSync, { steps }: Attempt): ReadonlyArray<Step> =>
  steps.map(({ params, text }) => {
    const statement = database.prepare(text)
    try {
      const result = returnsRows(text) ? rowsOf(statement.all(...params)) : Number(statement.run(...params).changes)
      return { text, params, result }
    } catch (error) {
      assert.include(String(error), "constraint failed")
      return { text, params, result: "violation" }
    }
  })

/** `stored` has the rows of each of `tables`. */
export const check = (
  calls: ReadonlyArray<Call>,
  stored: ReadonlyArray<ReadonlyArray<ReadonlyArray<unknown>>>
): void => {
  const [orders = []] = stored
  assert.deepStrictEqual(orders.map(([id]) => id), orders.map((_, at) => at + 1), "the keys have no gap")
  const keys = new Map(orders.map(([, attempt], at) => [attempt, at + 1]))
  const serial: Array<Attempt> = []
  for (const { after, attempts, outcome } of calls) {
    const kept = attempts.filter(({ name }) => keys.has(name))
    const isKept = outcome === "committed" || outcome === "unknown" && kept.length > 0
    assert.deepStrictEqual(kept, isKept ? attempts.slice(-1) : [], `the stored attempts of a call that is ${outcome}`)
    for (const attempt of kept) {
      const key = keys.get(attempt.name) ?? 0
      assert.isAbove(key, after, `${attempt.name} follows the orders that were acknowledged before it`)
      serial[key - 1] = attempt
    }
  }

  using database = new DatabaseSync(":memory:")
  database.exec(schema)
  let unexplained = calls.filter(({ outcome }) => outcome === "failed")
  /** Whether the call fails in the same way on the state after `count` orders. */
  const failsAfter = (count: number, { after, attempts }: Call) => {
    const last = attempts.at(-1)
    if (last === undefined || count < after) return false
    database.exec("BEGIN")
    const steps = replay(database, last)
    database.exec("ROLLBACK")
    return JSON.stringify(steps) === JSON.stringify(last.steps)
  }
  for (let count = 0; count <= orders.length; count++) {
    unexplained = unexplained.filter((call) => !failsAfter(count, call))
    const next = serial[count]
    if (next !== undefined) assert.deepStrictEqual(next.steps, replay(database, next), `the results of ${next.name}`)
  }
  assert.deepStrictEqual(unexplained.map(({ attempts }) => attempts.at(-1)), [], "failures that no state explains")
  assert.deepStrictEqual(stored, tables.map((query) => rowsOf(database.prepare(query).all())))
}
