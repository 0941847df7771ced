/**
 * The database's applied index, latest content sample and outcome hash. They are stored in an internal table and
 * updated in the same SQLite transaction as the data.
 */
import { maySample } from "../../statements/protocol/commandCodec.ts"
import type { LogCommand, Position } from "../../statements/protocol/statement.ts"
import { ownTable } from "../determinism/authorizer.ts"
import { version as loadedVersion } from "../versions/runtime.ts"
import * as Versions from "../versions/versionRecord.ts"
import type { SqliteConnection } from "./sqliteConnection.ts"

/** A sampled content hash, and the second of cluster time in which it was taken. */
export interface Sampled {
  readonly second: number
  readonly hash: string
}

/** Converts cluster time in milliseconds to whole seconds. */
export const secondOf = (time: number): number => Math.floor(time / 1000)

/** Whether the command `bytes`, at cluster time `now`, takes the sample after `last`. */
export const takesSample = (last: Pick<Sampled, "second">, bytes: Uint8Array, now = 0): boolean =>
  secondOf(now) > last.second && maySample(bytes)

const checksumModulus = 1_000_000_007

const checksumOf = ({ index, term }: Position): number => 2 + term % checksumModulus + index % checksumModulus

/**
 * Checks a stored position against the column `unverified`. A wrong position would repeat or skip commands. The column
 * normally holds a checksum of the position. It holds 1 if `isUnverified` is set, and 0 if an older version wrote the
 * row. A separate checksum column would change `sqlite_schema`, and applications must read the same schema on old and
 * new members.
 *
 * The column `format`, if it exists, always holds 2. Another value means that a corrupt record header has shifted the
 * columns, which can make the checksum appear absent.
 */
export const isIntact = (position: Position, row: Readonly<Record<string, unknown>> = {}): boolean => {
  const { format = 2, runtimes = null, unverified } = row
  if (runtimes !== null && !Versions.isStored(runtimes)) return false
  return position.index >= 0 && format === 2 && [0, 1, checksumOf(position)].includes(Number(unverified ?? 0))
}

const into = `INSERT OR REPLACE INTO ${ownTable} (id, term, position, log, second, sample`
const insertInVersion1 = `${into}) VALUES (0, ?, ?, ?, ?, ?)`
const insertByVersion = {
  2: `${into}, outcomes, unverified) VALUES (0, ?, ?, ?, ?, ?, ?, ?)`,
  4: `${into}, outcomes, unverified, version) VALUES (0, ?, ?, ?, ?, ?, ?, ?, 4)`,
  5: `${into}, outcomes, unverified, runtimes, version) VALUES (0, ?, ?, ?, ?, ?, ?, ?, ?, 4)`
}

export class AppliedIndex {
  readonly #connection: SqliteConnection
  /** A change takes effect in the file with the next `persist`. */
  now: Position
  /** The disk ID of the log that the database is bound to. */
  #log: number | null
  #sampled: Sampled
  /** See `sqlite/hashes/outcomeHash.ts`. Format version 1 stores neither `outcomes` nor `isUnverified`. */
  outcomes: string
  /** Whether a checked command has been applied since the last `verify`. See `hashes/legacy/format4`. */
  isUnverified: boolean
  /** Whether the stored position passed `isIntact` when the database was opened. */
  readonly wasIntact: boolean
  /** The last entry that `Database.admit` has covered. It is not stored. */
  admitted = 0
  /** This process's SQLite version. */
  readonly #sqlite: string
  /** The record of SQLite versions, and its stored form. */
  #versions: { readonly record: Versions.VersionRecord; readonly text: string } | undefined

  constructor(connection: SqliteConnection, sqlite = loadedVersion) {
    this.#sqlite = sqlite
    this.#connection = connection
    connection.control(`CREATE TABLE IF NOT EXISTS ${ownTable}
      (id INTEGER PRIMARY KEY, term INTEGER, position INTEGER, log INTEGER, second INTEGER, sample TEXT)`)
    const [row] = connection.rowsOf(`SELECT * FROM ${ownTable} WHERE id = 0`)
    this.now = { term: Number(row?.["term"] ?? 0), index: Number(row?.["position"] ?? 0) }
    this.#log = typeof row?.["log"] === "number" ? row["log"] : null
    this.#sampled = { second: Number(row?.["second"] ?? 0), hash: String(row?.["sample"] ?? "") }
    this.outcomes = String(row?.["outcomes"] ?? "")
    this.isUnverified = row?.["unverified"] === 1
    this.wasIntact = isIntact(this.now, row)
    this.#setVersions(Versions.load(row?.["runtimes"], sqlite))
  }

  /** The record of SQLite versions. Undefined below format version 5. */
  get versions(): Versions.VersionRecord | undefined {
    return this.#versions && Versions.withBallot(this.#versions.record, this.outcomes)
  }

  #setVersions(record: Versions.VersionRecord | undefined): void {
    if (record !== this.#versions?.record) this.#versions = record && { record, text: Versions.store(record) }
  }

  /** Whether a command may bypass `advance`. */
  get isSteady(): boolean {
    return Versions.isSteady(this.#versions?.record, this.#sqlite)
  }

  /** Sets `VersionRecord.changed` to the current entry. Takes effect in the file with the next `persist`. */
  markAsChanged(): void {
    this.#setVersions(this.#versions && { ...this.#versions.record, changed: this.index, changeDecidedAt: undefined })
  }

  /** Marks the file as restored from a snapshot. Takes effect in the file with the next `persist`. */
  markAsCopy(): void {
    this.#setVersions(this.#versions && Versions.ofCopy(this.#versions.record, this.#sqlite))
  }

  /** Returns a function that restores the state that a command changes, for use after a rollback. */
  mark(): () => void {
    const now = this.now
    const sampled = this.#sampled
    const versions = this.#versions
    return () => {
      this.now = now
      this.#sampled = sampled
      this.#versions = versions
    }
  }

  get index(): number {
    return this.now.index
  }

  get log(): number | null {
    return this.#log
  }

  set log(log: number) {
    this.#log = log
    this.persist()
  }

  get sampled(): Sampled {
    return this.#sampled
  }

  set sampled(sampled: Sampled) {
    this.#sampled = sampled
    this.persist()
  }

  /** Moves to the entry that is about to be applied. */
  advance(position: Position, command: LogCommand): void {
    const { index } = position
    this.#setVersions(Versions.after(this.versions, command, index, this.#sqlite, index <= this.admitted))
    this.move(position)
  }

  move(position: Position): void {
    this.now = position
    this.persist()
  }

  /** Writes all fields to the internal table. */
  persist(): void {
    const { index, term } = this.now
    const { hash, second } = this.#sampled
    const values = [term, index, this.#log, second, hash]
    const { version } = this.#connection
    if (version === 1) return this.#connection.control(insertInVersion1, ...values)
    values.push(this.outcomes, this.isUnverified ? 1 : checksumOf(this.now))
    if (version === 5) values.push(this.#versions?.text ?? null)
    this.#connection.control(insertByVersion[version], ...values)
  }
}
