/**
 * The store's SQLite database. `put` and `remove` maintain a hash of the rows, which the members compare. `setPosition`
 * stores that hash with the position, so every transaction that changes rows must end with it.
 */
import { StateMachine } from "effect-raft"
import * as Schema from "effect/Schema"
import { hash, randomUUID } from "node:crypto"
import { renameSync, rmSync } from "node:fs"
import { DatabaseSync, type StatementSync } from "node:sqlite"

export const Entry = Schema.Struct({ key: Schema.String, value: Schema.String, expiry: Schema.NullOr(Schema.Number) })

const Meta = Schema.Struct({ log: Schema.NullOr(Schema.Number), position: Schema.String, hash: Schema.String })

export const metaOf = (db: DatabaseSync) => Schema.decodeUnknownSync(Meta)(db.prepare("SELECT * FROM meta").get())

const start = StateMachine.encodePosition({ term: 0, index: 0 })

export class Database extends DatabaseSync {
  readonly file: string
  readonly #statements = new Map<string, StatementSync>()
  /** What the rows have added to the hash since the last `setPosition`. */
  #change = 0n

  constructor(file: string) {
    super(file)
    this.file = file
    // With NORMAL, a power failure can lose the last transactions, but only whole ones. The node replays them.
    this.exec(`
      PRAGMA journal_mode = WAL;
      PRAGMA synchronous = NORMAL;
      PRAGMA journal_size_limit = 67108864;
      CREATE TABLE IF NOT EXISTS entries (key TEXT PRIMARY KEY, value TEXT NOT NULL, expiry REAL);
      CREATE INDEX IF NOT EXISTS by_expiry ON entries (expiry, key) WHERE expiry IS NOT NULL;
      CREATE TABLE IF NOT EXISTS meta AS SELECT NULL AS log, '${start}' AS position, '0' AS hash`)
  }

  /** Compiles each statement once. */
  override prepare(sql: string): StatementSync {
    const statement = this.#statements.get(sql) ?? super.prepare(sql)
    this.#statements.set(sql, statement)
    return statement
  }

  transaction<A>(body: () => A): A {
    this.exec("BEGIN")
    // A transaction or a restore that has failed leaves its change behind.
    this.#change = 0n
    try {
      const result = body()
      this.exec("COMMIT")
      return result
    } finally {
      if (this.isTransaction) this.exec("ROLLBACK")
    }
  }

  /** Adds a row to the hash, or removes it. With XOR, equal rows give an equal hash, whatever their history. */
  #toggle(row: object | undefined): void {
    if (row === undefined) return
    this.#change ^= BigInt(`0x${hash("sha256", JSON.stringify(row))}`)
  }

  put(entry: typeof Entry.Type): void {
    this.#toggle(this.prepare("SELECT * FROM entries WHERE key = ?").get(entry.key))
    const upsert = `INSERT INTO entries VALUES (:key, :value, :expiry)
      ON CONFLICT DO UPDATE SET value = :value, expiry = :expiry RETURNING *`
    this.#toggle(this.prepare(upsert).get(entry))
  }

  remove(key: string): void {
    this.#toggle(this.prepare("DELETE FROM entries WHERE key = ? RETURNING *").get(key))
  }

  clear(): void {
    this.#change = 0n
    this.exec(`DELETE FROM entries; UPDATE meta SET position = '${start}', hash = '0'`)
  }

  /** Also stores the hash, so call it in the transaction of the changes, after them. */
  setPosition(position: StateMachine.LogPosition): void {
    const sum = String(BigInt(metaOf(this).hash) ^ this.#change)
    this.#change = 0n
    this.prepare("UPDATE meta SET position = ?, hash = ?").run(StateMachine.encodePosition(position), sum)
  }

  /** Copies the state to another file, and continues with an empty state for this log. */
  setAside(log = metaOf(this).log): void {
    if (this.prepare("SELECT 1 FROM entries").get() !== undefined) {
      // Only a complete copy gets the final name.
      const partial = `${this.file}.partial`
      const copy = `${this.file}.aside-${randomUUID()}`
      rmSync(partial, { force: true })
      this.prepare("VACUUM INTO ?").run(partial)
      renameSync(partial, copy)
      console.warn(`The old state was set aside in ${copy}`)
    }
    this.transaction(() => {
      this.clear()
      this.prepare("UPDATE meta SET log = ?").run(log)
    })
  }
}
