/**
 * The replicated record of remote clients' commits, which makes them exactly-once: a repeated commit gets its first
 * reply. A record is written in the same SQLite transaction as the commit, so it survives restarts and snapshots.
 *
 * Evicting a record advances a watermark, the horizon. A commit without a record is applied only if its ID proves that
 * it is newer than the horizon. Otherwise it may have been applied before, so its outcome is reported as unknown.
 * Safety therefore depends on no clock. See `statements/protocol/commitId.ts`.
 */
import * as Text from "effect-raft/shared/Text"
import type { DatabaseSync, StatementSync } from "node:sqlite"
import { ageOf, commitCodes } from "../../statements/protocol/commitId.ts"
import { decodeReply, encodeReply } from "../../statements/protocol/replyCodec.ts"
import type { Reply, Value } from "../../statements/protocol/statement.ts"
import { ownTable } from "../determinism/authorizer.ts"
import { runStatement } from "../runStatement.ts"

const commits = `${ownTable}_commits`
const replies = `${ownTable}_replies`
const horizons = `${ownTable}_horizons`

/**
 * A commit's `reply` column holds the encoded reply if it is short. For a longer reply it holds a `position` in the
 * replies table, or null if the reply was too large to store or has been erased.
 */
export const commitSchema: ReadonlyArray<string> = [
  `CREATE TABLE ${commits} (sequence INTEGER PRIMARY KEY, id TEXT NOT NULL, second INTEGER NOT NULL, reply)`,
  `CREATE UNIQUE INDEX ${commits}_by_id ON ${commits} (id)`,
  // `position` is the total size of all replies so far, including this one.
  `CREATE TABLE ${replies} (position INTEGER PRIMARY KEY, reply BLOB NOT NULL)`,
  `CREATE TABLE ${horizons} (scope TEXT PRIMARY KEY, horizon INTEGER NOT NULL) WITHOUT ROWID`
]

/** The commit table's limits. They are part of the format, because all members must evict the same records. */
export interface Retention {
  /** The maximum number of records. Each takes at most 200 bytes. */
  readonly commits: number
  /** The maximum age of a record, in seconds of cluster time. */
  readonly seconds: number
  /** The maximum size of one stored reply, and of all stored replies, in bytes. */
  readonly replyBytes: number
  readonly totalBytes: number
  /**
   * The maximum number of clients with their own horizon. A commit without a sequence number has the time of its
   * client's clock, and separate horizons keep one skewed clock from affecting other clients.
   */
  readonly clients: number
}

const defaults: Retention = {
  commits: 100_000,
  seconds: 3600,
  replyBytes: 1024 * 1024,
  totalBytes: 16 * 1024 * 1024,
  clients: 10_000
}

/** The maximum size of a reply that is stored in its commit's row. */
const inlineBytes = 32

/** Eviction runs after every `period` commits, and removes at most `batch` records. */
const period = 64
const batch = 1024

/** The keys of the shared horizons. They cannot collide with the keys of clients, which are base64url. */
const bySequence = "#sequence"
const byTime = "#time"

const rejection = (errcode: number, message: string): Reply => ({ rejection: { errcode, message } })

const expired = rejection(commitCodes.unknown, "the commit is too old to deduplicate, and may have happened before")
const replyLost = rejection(
  commitCodes.unknown,
  "the commit has run before, but its result was too large to keep, or was erased"
)

/** The reply to a cancellation (a command with an ID and no statements), and to any later commit with that ID. */
export const cancelled: Reply = rejection(commitCodes.cancelled, "the commit was rejected before it reached the log")

export class CommitTable {
  readonly #database: DatabaseSync
  readonly #retention: Retention
  readonly #statements = new Map<string, StatementSync>()

  constructor(database: DatabaseSync, retention: Retention = defaults) {
    this.#database = database
    this.#retention = retention
  }

  /** The number of commits that have been recorded. */
  get sequence(): number {
    return Number(this.#value(`SELECT max(sequence) FROM ${commits}`) ?? 0)
  }

  /** Returns the reply for a commit that must not be applied, or undefined if the commit is new. */
  find(id: string): Reply | undefined {
    const stored = this.#value(`SELECT reply FROM ${commits} WHERE id = ?`, id)
    if (stored === undefined) return this.#isAfterHorizon(id) ? undefined : expired
    const bytes = typeof stored === "number"
      ? this.#value(`SELECT reply FROM ${replies} WHERE position = ?`, stored)
      : stored
    return Text.isBytes(bytes) ? decodeReply(bytes) : replyLost
  }

  /** Records the reply to a new commit. The caller provides the SQLite transaction. */
  record(id: string, reply: Reply, second: number): void {
    const insert = this.#prepare(`INSERT INTO ${commits} (id, second, reply) VALUES (?, ?, ?)`)
    const sequence = Number(runStatement(insert, id, second, this.#store(encodeReply(reply))).lastInsertRowid)
    if (sequence % period === 0) this.#evict(sequence, second)
  }

  /** Deletes the stored replies. The IDs remain, so no repeat is applied. */
  dropReplies(): void {
    runStatement(this.#prepare(`UPDATE ${commits} SET reply = NULL`))
    runStatement(this.#prepare(`DELETE FROM ${replies}`))
  }

  #isAfterHorizon(id: string): boolean {
    const age = ageOf(id)
    if ("sequence" in age) return age.sequence >= (this.#horizon(bySequence) ?? 0)
    return age.time > (this.#horizon(age.client) ?? this.#horizon(byTime) ?? -1)
  }

  #store(bytes: Uint8Array): Value {
    if (bytes.length <= inlineBytes) return bytes
    if (bytes.length > this.#retention.replyBytes) return null
    const position = Number(this.#value(`SELECT max(position) FROM ${replies}`) ?? 0) + bytes.length
    runStatement(this.#prepare(`INSERT INTO ${replies} VALUES (?, ?)`), position, bytes)
    runStatement(this.#prepare(`DELETE FROM ${replies} WHERE position <= ?`), position - this.#retention.totalBytes)
    return position
  }

  /** Evicts the oldest records. The newest record always remains, so sequence numbers never repeat. */
  #evict(newest: number, now: number): void {
    const raised = new Map<string, number>()
    let last = 0
    let position = 0
    const oldest = this.#prepare(`SELECT * FROM ${commits} ORDER BY sequence LIMIT ${batch}`)
    for (const { id, reply, second, sequence } of oldest.iterate()) {
      const isRetained = Number(sequence) > newest - this.#retention.commits &&
        Number(second) >= now - this.#retention.seconds
      if (isRetained) break
      last = Number(sequence)
      if (typeof reply === "number") position = reply
      const age = ageOf(String(id))
      if ("sequence" in age) raised.set(bySequence, last)
      else raised.set(age.client, Math.max(age.time, raised.get(age.client) ?? this.#horizon(byTime) ?? 0))
    }
    if (last === 0) return
    runStatement(this.#prepare(`DELETE FROM ${commits} WHERE sequence <= ?`), last)
    // Keep the reply at `position`, so that the table is never emptied and positions never repeat.
    runStatement(this.#prepare(`DELETE FROM ${replies} WHERE position < ?`), position)
    for (const [scope, horizon] of raised) this.#raise(scope, horizon)
    if (raised.size > (raised.has(bySequence) ? 1 : 0)) this.#evictClients()
  }

  /** Merges the oldest clients' horizons into the horizon that all unknown clients share. */
  #evictClients(): void {
    const clients = `FROM ${horizons} WHERE scope NOT LIKE '#%'`
    const excess = Number(this.#value(`SELECT count(*) ${clients}`)) - this.#retention.clients
    if (excess <= 0) return
    const horizon = Number(this.#value(`SELECT horizon ${clients} ORDER BY horizon LIMIT 1 OFFSET ?`, excess - 1))
    runStatement(this.#prepare(`DELETE ${clients} AND horizon <= ?`), horizon)
    this.#raise(byTime, horizon)
  }

  #raise(scope: string, horizon: number): void {
    runStatement(
      this.#prepare(
        `INSERT INTO ${horizons} VALUES (?, ?) ON CONFLICT DO UPDATE SET horizon = max(horizon, excluded.horizon)`
      ),
      scope,
      horizon
    )
  }

  #horizon(scope: string): number | undefined {
    const horizon = this.#value(`SELECT horizon FROM ${horizons} WHERE scope = ?`, scope)
    return horizon === undefined ? undefined : Number(horizon)
  }

  /** The first column of the first row, or undefined if there is no row. */
  #value(sql: string, ...values: ReadonlyArray<Value>): Value | undefined {
    const row = this.#prepare(sql).get(...values)
    return row && Object.values(row)[0]
  }

  #prepare(sql: string): StatementSync {
    const statement = this.#statements.get(sql) ?? this.#database.prepare(sql)
    this.#statements.set(sql, statement)
    return statement
  }
}
