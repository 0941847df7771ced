/**
 * The types of statements, commands and their results.
 *
 * An optimistic transaction is the list of its statements so far, each with a digest of its result. It needs no state
 * on a node, so any node can resume it by replaying the statements.
 */

export type Value = null | number | bigint | string | Uint8Array

/**
 * The result format: rows as records, rows as arrays, or SQLite's write metadata. `numbered` is `raw` with the keys of
 * `numberedKeys.ts`, and needs feature level 5.
 */
export type Form = "rows" | "values" | "raw" | "numbered"

export interface Request {
  readonly sql: string
  readonly params: ReadonlyArray<Value>
  readonly form: Form
  /** Whether integers are returned as `bigint`. */
  readonly bigints: boolean
  /** When the client sent the statement, in milliseconds. SQL sees this as `now`. */
  readonly at: number
  /** A unique string that seeds the statement's random functions. */
  readonly seed: string
  /** Whether the first row of a stream is its column names. It is never encoded, so only a member can set it. */
  readonly hasHeader?: boolean
  /** Asks for a lazy digest. It is not encoded with the statement. See `client/values/lazyRowIds.ts`. */
  readonly defersRowId?: boolean | undefined
}

/** A statement in a command. */
export interface Step extends Request {
  /** The digest of the result that the client saw. Absent if the statement runs only when the command is applied. */
  readonly resultDigest?: string | undefined
  /** What the client sent, if the member has replaced it. It is not logged, but determines the commit ID. */
  readonly original?: Request
}

/** A deterministic statement error: every node gets the same one. */
export interface Rejection {
  /** The SQLite result code. */
  readonly errcode: number
  readonly message: string
  /** See `statementLabel.ts`. It is neither stored nor hashed. */
  readonly label?: number | undefined
}

/** A row in the requested `Form`. */
export type Row = Readonly<Record<string, Value>> | ReadonlyArray<Value>

/** SQLite's metadata for a write. */
export interface Written {
  readonly changes: number | bigint
  readonly lastInsertRowid: number | bigint
}

export interface ResultSet {
  readonly rows: ReadonlyArray<Row>
  /** Present only for the `raw` form. */
  readonly written?: Written
}

export type Outcome = ResultSet | { readonly rejection: Rejection }

/** An atomic log command: a transaction, a batch of statements, or a single statement. */
export interface Command {
  readonly steps: ReadonlyArray<Step>
  /** The applied index at which the client's results were valid. */
  readonly base: number
  /** Whether foreign key enforcement is off for this command. */
  readonly ignoresForeignKeys: boolean
  /** Identifies the command for deduplication. Format version 1 does not store it. */
  readonly id?: string | undefined
  /** Whether members also compare the rows that the command writes. See `hashes/legacy/format4`. */
  readonly isChecked?: boolean | undefined
}

/** A SQLite version, and a runtime that bundles it, such as `Node 26.15.1`. */
export interface Runtime {
  readonly sqlite: string
  readonly name: string
}

export const phases = ["settled", "opened", "verified"] as const

/**
 * The fields of each kind of control command. A new kind also needs a row in `commandCodec.ts` and
 * `controlCommands.ts`.
 */
export interface ControlFields {
  /**
   * Upgrades the database and does nothing else. Any command with a newer format version in its header also upgrades
   * the database. With `runtime`, the upgrade is to format version 5.
   */
  readonly upgrade: { readonly runtime?: Runtime }
  /** Enters a phase, unless `since` is outdated. See `sqlite/versions/versionRecord.ts`. */
  readonly phase: { readonly phase: typeof phases[number]; readonly since: number; readonly runtime: Runtime }
  /**
   * A member's outcome hash in the ballot `index`. It wins if `needed` members have voted for it; 0 abstains. With the
   * index 0, the member announces its shutdown.
   */
  readonly vote: {
    readonly index: number
    readonly hash: string
    readonly needed: number
    readonly uncheckedFrom: number
    readonly member: string
    readonly runtime: Runtime
  }
  /** Hashes all rows in one entry, as 0.5.0 does. The reply is one row with the column `hash`. */
  readonly verify: unknown
  /** Hashes the rows of one table that follow the cursor `after`. See `RowHash.ofRange`. */
  readonly verifyRange: {
    readonly table: string
    readonly after: ReadonlyArray<Value>
    readonly maxBytes: number
    readonly maxKeyBytes: number
  }
  /**
   * Rewrites the file. See `member/replica/vacuum.ts`. `failure` is not in the log: a member sets it if its rewrite
   * failed.
   */
  readonly vacuum: { readonly failure?: string | undefined }
  /** Deletes the stored replies of remote commits, for `effect-raft erase`. It needs feature level 5. */
  readonly dropReplies: unknown
  /** Skips the earlier entry at this position, on members that are stuck at it. See `workers/stuckApply.ts`. */
  readonly skip: { readonly term: number; readonly index: number }
  /** Changes the queue of reservations, and not the database. `lease` is in milliseconds. */
  readonly reservation: {
    readonly action: "reserve" | "renew" | "release" | "drained" | "alive" | "pass"
    readonly name: string
    readonly lease: number
    /** Whether the reserving transaction needs no `drained` reports. */
    readonly skipsBarrier?: boolean
    /** Whether only other reservations wait for this one. It implies `skipsBarrier`. Like `pass`, it needs format 5. */
    readonly isAdvisory?: boolean
  }
}

export type ControlKind = keyof ControlFields

/** A log command that has no statements. It needs format version 2. */
export type ControlCommand<Kind extends ControlKind = ControlKind> = {
  [Each in Kind]: { readonly kind: Each; readonly id?: string | undefined } & ControlFields[Each]
}[Kind]

export type LogCommand = Command | ControlCommand

/** The format version of a database, a command or a snapshot. See `sqlite/connection/formatVersion.ts`. */
export type FormatVersion = 1 | 2 | 4 | 5

/** The outcome of a command. */
export type Reply =
  /** The results of the statements that were not executed optimistically, or that have a lazy digest. */
  | { readonly resultSets: ReadonlyArray<ResultSet> }
  | { readonly rejection: Rejection }
  /** The command did not happen, because this statement's result has changed. */
  | { readonly conflict: string }

export interface Chunk {
  readonly outcome: Outcome
  readonly isLast: boolean
}

export interface Position {
  readonly term: number
  readonly index: number
}
