/**
 * What a program sends of a statement, and what it gets back.
 *
 * A transaction is the list of its statements so far, each with a digest of what the program saw. Nothing on a node
 * belongs to it, so any node can take it up by running the statements again.
 */

export type Value = null | number | bigint | string | Uint8Array

/** How a program wants the answer: rows as records, rows as arrays, or what SQLite says of a write. */
export type Form = "rows" | "values" | "raw"

export interface Request {
  readonly sql: string
  readonly params: ReadonlyArray<Value>
  readonly form: Form
  /** Whether whole numbers come as `bigint`. */
  readonly bigints: boolean
  /** The time at which the program sent the statement, in milliseconds. It is `now` in SQL. */
  readonly at: number
  /** No other statement has the same text. What is random in SQL follows from it. */
  readonly seed: string
}

/** A statement of a transaction, or one that nobody has tried. */
export interface Step extends Request {
  /** A digest of what the program saw. Absent if the statement runs only at its place in the log. */
  readonly saw?: string | undefined
}

/** A statement that fails on every node alike. */
export interface Refusal {
  /** The code of SQLite. */
  readonly errcode: number
  readonly message: string
}

/** A row, in the form that the program wants. */
export type Row = Readonly<Record<string, Value>> | ReadonlyArray<Value>

/** What SQLite says of a write. */
export interface Written {
  readonly changes: number | bigint
  readonly lastInsertRowid: number | bigint
}

export interface Answer {
  readonly rows: ReadonlyArray<Row>
  /** Only for a program that wants to know. */
  readonly written?: Written
}

export type Outcome = Answer | { readonly refusal: Refusal }

/**
 * A transaction that has come to its end, a batch of statements, or a single one. It happens as a whole or not at all.
 */
export interface Command {
  readonly steps: ReadonlyArray<Step>
  /** What the program saw was right after the entry with this index. */
  readonly base: number
  /** SQLite does not look after foreign keys meanwhile. */
  readonly ignoresForeignKeys: boolean
}

/** What has become of a command. */
export type Reply =
  /** Those of the statements whose answer the program has not seen yet. */
  | { readonly answers: ReadonlyArray<Answer> }
  | { readonly refusal: Refusal }
  /** Nothing has happened: the program would have seen something else of this statement. */
  | { readonly lost: string }
