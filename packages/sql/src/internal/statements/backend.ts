/** The interface between the SQL client and a cluster member, local or remote. */
import type { ReadOptions } from "effect-raft/Raft"
import type { Busy, Fatal, NotLeader, Unknown } from "effect-raft/RaftError"
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import type { Conflict, TransactionState } from "./openTransaction.ts"
import type { Chunk, Command, Outcome, Reply, Request, Step } from "./protocol/statement.ts"

/** The errors of a request to a member. */
export type Failure = NotLeader | Busy | Unknown | Fatal

/** The state shared by all attempts of one transaction. See `member/transactions/reservations.ts`. */
export interface Contention {
  /** The name of the transaction's reservation, unique in the cluster. */
  readonly name: string
  /** The number of attempts that ended in a conflict. */
  conflicts: number
  /** Whether the transaction requests a reservation before its first statement. */
  startsReserved?: boolean | undefined
  /**
   * Whether it can share a member's reservation: its client stays on one member, and hides what the transaction has
   * read from commits in flight. See `member/transactions/turns.ts`.
   */
  takesTurns?: boolean | undefined
  /**
   * The number of statements for which a remote client has received no result. Each may have taken a reservation whose
   * lease the client never received.
   */
  unanswered?: number
  /** The lease of the transaction's latest reservation, in milliseconds. Undefined if it never had one. */
  lease?: number | undefined
}

/** The client-side state of an optimistic transaction. */
export class Transaction implements TransactionState {
  readonly steps: Array<Step> = []
  base = 0
  /** A lower bound on the total size of the statements, in bytes. */
  size = 0
  readonly ignoresForeignKeys: boolean
  /** `"rolled back"` after a statement such as `INSERT OR ROLLBACK`, or the `Conflict` that aborted it. */
  end: "open" | "rolled back" | Conflict = "open"
  /** Whether the commit is certain to succeed, provided that no other command follows `base` in the log. */
  isFinal = false
  /** The time that a replay of its statements takes, in milliseconds. Only a member measures it. */
  replayCost = 0
  /** The total time of its replays so far, in milliseconds. */
  replayed = 0
  /** The highest `Strength` of the reservations that this attempt has had. */
  strength = 0
  /** The commits in flight on top of which its current statement runs. See `member/transactions/commitChain.ts`. */
  predecessors: ReadonlyMap<Transaction, unknown> | undefined
  /** Whether its commit must be proposed without a delay, to keep its place in a turn. */
  isOrdered = false
  /** Whether a member has rebuilt it from statements that a remote client sent again. */
  isResent = false
  /**
   * The statements that ran on this member. The member can log them without a trial run: see
   * `member/backend/writeTrial.ts`.
   */
  readonly executed: Array<Step> = []
  contention: Contention | undefined
  /**
   * The name that a remote client gives to all attempts of the transaction. Only a member sets this field, and does so
   * even if the client is not allowed to take reservations.
   */
  name: string | undefined
  /** Whether this is a member's copy of a remote client's transaction. */
  isRemote = false
  /** The ID of its commit. See `statements/protocol/commitId.ts`. */
  id: string | undefined

  constructor(ignoresForeignKeys: boolean, contention?: Contention) {
    this.ignoresForeignKeys = ignoresForeignKeys
    this.contention = contention
  }
}

/** A read-only, point-in-time view of the database. */
export interface View {
  readonly read: (request: Request) => Effect.Effect<Outcome, Failure>
  /** On a remote client, returns a `read` for these queries in order, which sends them together. */
  readonly readerOf?: (requests: ReadonlyArray<Request>) => View["read"]
  /** Returns chunk `number` of a query's rows, counting from 0. The latest chunk can be requested again. */
  readonly chunk: (request: Request, number: number) => Effect.Effect<Chunk, Failure>
}

export interface Backend {
  /** The size limit of a transaction. Only a member has it. */
  readonly maxCommandBytes?: number
  /** Gets the cluster ID. Undefined if the cluster has none, or the member does not report it. */
  readonly clusterId?: Effect.Effect<number | undefined, Failure>
  /** Waits until the node has applied enough of the log to satisfy the read consistency in `options`. */
  readonly catchUp: (options: ReadOptions) => Effect.Effect<void, Failure>
  /** On a member with a file, like `catchUp`, but also waits until a stale view has those rows. */
  readonly awaitRows?: (options: ReadOptions) => Effect.Effect<void, Failure>
  readonly read: (request: Request, options: ReadOptions) => Effect.Effect<Outcome, Failure>
  /**
   * On a remote client, runs queries at one point in time, up to the first that fails. Returns undefined if one request
   * was not enough.
   */
  readonly readAll?: (
    requests: ReadonlyArray<Request>,
    options: ReadOptions
  ) => Effect.Effect<ReadonlyArray<Outcome> | undefined, Failure>
  /** On a remote client, leaves `catchUpIfBehind` to the member that gets the transaction's first statement. */
  readonly deferBegin?: (transaction: Transaction) => Effect.Effect<void>
  /** On a remote client, announces a transaction's next statements, so that `execute` sends them together. */
  readonly expect?: (transaction: Transaction, requests: ReadonlyArray<Request>) => void
  /** Executes a statement in a transaction. */
  readonly execute: (transaction: Transaction, request: Request) => Effect.Effect<Outcome, Conflict | Failure>
  /** Validates a transaction that has made no writes: fails with `Conflict` if its results have changed. */
  readonly check: (transaction: Transaction, options: ReadOptions) => Effect.Effect<void, Conflict | Failure>
  /** Releases the node's state for a transaction. If the transaction continues, its steps are sent again. */
  readonly forget: (transaction: Transaction) => Effect.Effect<void>
  /** Releases a transaction's reservation, if it has one, without waiting. */
  readonly release?: (contention: Contention) => Effect.Effect<void>
  /**
   * On a member, releases the reservation of a remote transaction that has ended, even if the reservation reaches the
   * log after this call.
   */
  readonly unreserve?: (name: string) => Effect.Effect<void>
  /** Appends a command to the log and returns its outcome. */
  readonly commit: (command: Command) => Effect.Effect<Reply, Failure>
  /** Opens a view that lasts until the scope closes. */
  readonly view: (options: ReadOptions) => Effect.Effect<View, Failure, Scope>
}

/**
 * The options of a read whose result is validated later or need only be recent. It does not request a leader lease,
 * because a lease would delay failover.
 */
export const optimisticRead: ReadOptions = { consistency: "lease", isOptimistic: true }

const recentRead: ReadOptions = { consistency: "stale", maxAge: 500 }

/** Catches up only if the member is lagging or partitioned. Otherwise it takes no round trip. */
export const catchUpIfBehind = (backend: Backend): Effect.Effect<void, Failure> =>
  Effect.catch(backend.catchUp(recentRead), () => backend.catchUp(optimisticRead))

/** A client's reference to a transaction. `known` is the cache token, if the client has one. */
export interface TransactionRef {
  readonly known?: string | undefined
  readonly base: number
  readonly ignoresForeignKeys: boolean
  readonly contention?: Pick<Contention, "name" | "conflicts" | "startsReserved" | "takesTurns"> | undefined
}
