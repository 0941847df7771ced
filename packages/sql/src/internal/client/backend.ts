/** What a client needs of a member of the cluster. */
import type { ReadOptions } from "effect-raft/Raft"
import type { Busy, Fatal, NotLeader, Unknown } from "effect-raft/RaftError"
import type * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import type { Conversation, Lost } from "../database/openTransaction.ts"
import type { Piece } from "../database/rowChunks.ts"
import type { Command, Outcome, Reply, Request, Step } from "../protocol/statement.ts"

export type Failure = NotLeader | Busy | Unknown | Fatal

/** A transaction as the program that runs it knows it. */
export class Transaction implements Conversation {
  readonly steps: Array<Step> = []
  base = 0
  /** How many bytes the statements have, or somewhat less. */
  size = 0
  readonly ignoresForeignKeys: boolean
  /** Another transaction was first, or a statement like `INSERT OR ROLLBACK` has ended this one. */
  end: "open" | "rolled back" | Lost = "open"
  /** Whether all of it is sure to happen, unless another command comes after `base`. */
  isFinal = false

  constructor(ignoresForeignKeys: boolean) {
    this.ignoresForeignKeys = ignoresForeignKeys
  }
}

/** The database as it is at one moment. */
export interface View {
  readonly read: (request: Request) => Effect.Effect<Outcome, Failure>
  /**
   * Returns the rows of a query in pieces, from number 0 on. The newest one can be asked for again. Without a number it
   * is the next one.
   */
  readonly piece: (request: Request, number?: number) => Effect.Effect<Piece, Failure>
}

export interface Backend {
  /** Waits until the node has everything that was acknowledged, or as much as the options ask for. */
  readonly catchUp: (options: ReadOptions) => Effect.Effect<void, Failure>
  readonly read: (request: Request, options: ReadOptions) => Effect.Effect<Outcome, Failure>
  /** Runs the next statement of a transaction. */
  readonly next: (transaction: Transaction, request: Request) => Effect.Effect<Outcome, Lost | Failure>
  /** Finds out whether a transaction that has only read would still see the same. */
  readonly check: (transaction: Transaction, options: ReadOptions) => Effect.Effect<void, Lost | Failure>
  /** Lets the node forget a transaction that has come to its end. */
  readonly forget: (transaction: Transaction) => Effect.Effect<void>
  /** Puts a command in the log, and succeeds with what has become of it. */
  readonly commit: (command: Command) => Effect.Effect<Reply, Failure>
  /** Keeps the database as it is, until the scope closes. */
  readonly view: (options: ReadOptions) => Effect.Effect<View, Failure, Scope>
}
