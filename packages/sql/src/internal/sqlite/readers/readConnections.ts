/** Read-only connections, which serve queries and views concurrently with the write connection. */
import type { DatabaseSync } from "node:sqlite"
import type { Chunk, Outcome, Request } from "../../statements/protocol/statement.ts"
import { rejectedChunk } from "../compiled/rowChunks.ts"
import { SqliteConnection } from "../connection/sqliteConnection.ts"
import * as Admission from "./admission.ts"

/** A query whose rows are returned in chunks. */
interface Streamed {
  readonly next: () => Chunk
  number: number
  /** The latest chunk, kept in case the response is lost and the client retries. */
  chunk: Chunk
}

/** A point-in-time view of the database. */
interface View {
  readonly connection: SqliteConnection
  /** Keyed by the query's seed. */
  readonly streamed: Map<string, Streamed>
}

const alreadyRead = rejectedChunk({ errcode: 1, message: "the rows of this query have already been read" })

const ended: Outcome = { rejection: { errcode: 1, message: "the transaction has already ended" } }

export class ReadConnections {
  readonly #open: () => DatabaseSync
  #current: SqliteConnection | undefined
  #generation = 0
  readonly #views = new Map<number, View>()

  constructor(open: () => DatabaseSync) {
    this.#open = open
  }

  /** `generation` increases each time a restore replaces the database. */
  read(request: Request, generation: number): Outcome {
    // Run an integrity check on a new connection. FTS5 checks its cached index structure, and would report a false
    // mismatch after another connection's write.
    if (/(?:\b|pragma_)(?:integrity|quick)_check\b/i.test(request.sql)) this.closeCurrent()
    return this.#withCurrent(generation, (connection) => connection.run(request, "query"))
  }

  /** Decides whether a query may run on the node's event loop. */
  judge(sql: string, known: Admission.Verdict["measured"], generation: number): Admission.Verdict {
    return this.#withCurrent(generation, ({ database }) => Admission.judge(database, sql, known))
  }

  #withCurrent<A>(generation: number, use: (connection: SqliteConnection) => A): A {
    if (generation !== this.#generation) {
      this.closeCurrent()
      this.#generation = generation
    }
    this.#current ??= new SqliteConnection(this.#open())
    const connection = this.#current
    try {
      connection.beginRead()
      return use(connection)
    } finally {
      if (connection.database.isTransaction) connection.control("ROLLBACK")
    }
  }

  /** Closes the connection for queries. The next query opens another. */
  closeCurrent(): void {
    this.#current?.database.close()
    this.#current = undefined
  }

  /** Opens a view of the current state under this ID. */
  openView(view: number): void {
    const connection = new SqliteConnection(this.#open())
    this.#views.set(view, { connection, streamed: new Map() })
    connection.beginRead()
  }

  readView(view: number, request: Request): Outcome {
    return this.#views.get(view)?.connection.run(request, "query") ?? ended
  }

  /** Returns a query's latest chunk again, or its next chunk. */
  chunk(view: number, request: Request, number: number): Chunk {
    const opened = this.#views.get(view)
    if (opened === undefined) return { outcome: ended, isLast: true }
    const stream = opened.streamed.get(request.seed)
    if (stream === undefined) return number === 0 ? begin(opened, request) : alreadyRead
    if (number < stream.number || number > stream.number + 1) return alreadyRead
    if (number > stream.number) {
      stream.chunk = stream.next()
      stream.number = number
    }
    return stream.chunk
  }

  release(view: number): void {
    this.#views.get(view)?.connection.database.close()
    this.#views.delete(view)
  }

  close(): void {
    this.closeCurrent()
    for (const view of this.#views.keys()) this.release(view)
  }
}

/** Starts a query and returns its first chunk. Evicts the view's finished queries. */
const begin = ({ connection, streamed }: View, request: Request): Chunk => {
  for (const [seed, { chunk }] of streamed) if (chunk.isLast) streamed.delete(seed)
  const next = connection.begin(request)
  const chunk = next()
  streamed.set(request.seed, { next, number: 0, chunk })
  return chunk
}
