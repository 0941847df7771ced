/** Connections that only read, beside the one that writes. */
import type { DatabaseSync } from "node:sqlite"
import type { Outcome, Request } from "../protocol/statement.ts"
import type { Piece } from "./rowChunks.ts"
import { SqliteConnection } from "./sqliteConnection.ts"

/** What came of one of several queries. */
export interface Answered {
  readonly outcome: Outcome
  /** Whether others may wait for a query like this one. */
  readonly isQuick: boolean
}

/** A quick query takes less than this, in nanoseconds. */
const quick = 1_000_000n

/** A query whose rows come in pieces. */
interface Streamed {
  readonly next: () => Piece
  number: number
  /** The newest piece. The program asks for it again if its answer was lost. */
  piece: Piece
}

/** A database as it was at one moment. */
interface View {
  readonly connection: SqliteConnection
  /** By the seeds of the queries. */
  readonly streamed: Map<string, Streamed>
}

const forgotten: Piece = {
  outcome: { refusal: { errcode: 1, message: "the rows of this query have already been read" } },
  isLast: true
}

const ended: Outcome = { refusal: { errcode: 1, message: "the transaction has already ended" } }

export class ReadConnections {
  readonly #open: () => DatabaseSync
  #current: SqliteConnection | undefined
  #generation = 0
  readonly #views = new Map<number, View>()

  constructor(open: () => DatabaseSync) {
    this.#open = open
  }

  /** `generation` counts how often another database has taken the place of the one before. */
  readAll(requests: ReadonlyArray<Request>, generation: number): ReadonlyArray<Answered> {
    return requests.map((request) => {
      const begin = process.hrtime.bigint()
      const outcome = this.read(request, generation)
      return { outcome, isQuick: process.hrtime.bigint() - begin < quick }
    })
  }

  read(request: Request, generation: number): Outcome {
    if (generation !== this.#generation) {
      this.#current?.database.close()
      this.#current = undefined
      this.#generation = generation
    }
    this.#current ??= new SqliteConnection(this.#open())
    return this.#current.run(request, "query")
  }

  /** Keeps the database as it is now, under this number. */
  keep(view: number): void {
    const connection = new SqliteConnection(this.#open())
    this.#views.set(view, { connection, streamed: new Map() })
    connection.control("BEGIN")
    // SQLite looks at the database when it is first read.
    connection.rowsOf("SELECT 1 FROM sqlite_schema LIMIT 1")
  }

  readKept(view: number, request: Request): Outcome {
    return this.#views.get(view)?.connection.run(request, "query") ?? ended
  }

  /** Returns the newest piece of a query, or the one behind it. Without a number it is the latter. */
  piece(view: number, request: Request, asked?: number): Piece {
    const kept = this.#views.get(view)
    if (kept === undefined) return { outcome: ended, isLast: true }
    const known = kept.streamed.get(request.seed)
    if (known === undefined) return (asked ?? 0) === 0 ? begin(kept, request) : forgotten
    const number = asked ?? known.number + 1
    if (number < known.number || number > known.number + 1) return forgotten
    if (number > known.number) {
      known.piece = known.next()
      known.number = number
    }
    return known.piece
  }

  release(view: number): void {
    this.#views.get(view)?.connection.database.close()
    this.#views.delete(view)
  }

  close(): void {
    this.#current?.database.close()
    for (const view of this.#views.keys()) this.release(view)
  }
}

/** Returns the first piece of a query. Earlier ones that have come to their end make room. */
const begin = ({ connection, streamed }: View, request: Request): Piece => {
  for (const [seed, { piece }] of streamed) if (piece.isLast) streamed.delete(seed)
  const next = connection.begin(request)
  const piece = next()
  streamed.set(request.seed, { next, number: 0, piece })
  return piece
}
