/** Threads and connections that answer queries. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { DatabaseSync } from "node:sqlite"
import { ReadConnections } from "../src/internal/database/readConnections.ts"
import * as ReaderPool from "../src/internal/workers/readerPool.ts"
import type { Answer } from "../src/internal/workers/worker.ts"
import { request } from "./OneDatabase.ts"

it.effect("another thread takes the place of one that has ended", () =>
  Effect.gen(function*() {
    let started = 0
    /** Ends at the first query. */
    const start = () => {
      const thread = {
        hasEnded: false,
        load: 0,
        end: Effect.void,
        send: (_name: string, [requests]: [ReadonlyArray<unknown>], resume: (answer: Answer<unknown>) => void) => {
          thread.hasEnded = number === 1
          const value = requests.map(() => ({ outcome: { rows: [] }, isQuick: true }))
          resume(thread.hasEnded ? { id: 1, thrown: "out of memory" } : { id: 1, value })
        }
      }
      const number = ++started
      return thread as never
    }
    const pool = yield* ReaderPool.open(start, 1)
    const read = Effect.exit(pool.read(request("SELECT 1")))
    assert.deepStrictEqual(
      [(yield* read)._tag, (yield* read)._tag, (yield* read)._tag],
      ["Failure", "Success", "Success"]
    )
    assert.strictEqual(started, 2)
  }).pipe(Effect.scoped))

it("a piece of an answer can be asked for again, until the next one is", () => {
  const queries = new ReadConnections(() => new DatabaseSync(":memory:"))
  queries.keep(1)
  const numbers = () =>
    request("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 80000) SELECT i FROM n")
  const [one, other] = [numbers(), numbers()]
  const first = queries.piece(1, one, 0)
  assert.strictEqual(queries.piece(1, one, 0), first)
  assert.strictEqual(queries.piece(1, other, 0).isLast, false)
  const second = queries.piece(1, one, 1)
  assert.notDeepEqual(second.outcome, first.outcome)
  const last = queries.piece(1, one, 2)
  assert.deepStrictEqual([first, second, last].map(({ isLast }) => isLast), [false, false, true])
  assert.strictEqual(queries.piece(1, one, 2), last)
  const earlier = numbers()
  const inTurn = [1, 2, 3].map(() => queries.piece(1, earlier))
  assert.deepStrictEqual(inTurn, [first, second, last], "earlier releases do not number the pieces")
  const refused = [queries.piece(1, one, 1), queries.piece(1, one, 4), queries.piece(1, numbers(), 1)]
  // The next query takes the place of those that have ended, and of no other.
  queries.piece(1, numbers(), 0)
  assert.isFalse(queries.piece(1, other, 1).isLast)
  for (const piece of [...refused, queries.piece(1, one, 2)]) {
    assert.deepStrictEqual(piece, {
      outcome: { refusal: { errcode: 1, message: "the rows of this query have already been read" } },
      isLast: true
    })
  }
  queries.close()
})

it("queries read the database that has taken the place of the one before", () => {
  let opened = 0
  const queries = new ReadConnections(() => {
    const database = new DatabaseSync(":memory:")
    database.exec(`CREATE TABLE t AS SELECT ${opened++} AS n`)
    return database
  })
  for (const generation of [0, 0, 1, 1]) {
    const [answered] = queries.readAll([request("SELECT n FROM t")], generation)
    assert.deepStrictEqual(answered?.outcome, { rows: [{ n: generation }] })
  }
  queries.close()
})

it.effect("a query whose caller gives up takes no turn, and a report goes to the thread with the least to do", () =>
  Effect.gen(function*() {
    const said: Array<readonly [thread: number, name: string, what: unknown]> = []
    const threads: Array<{ load: number; hasEnded: boolean; end: Effect.Effect<void>; answer: () => void }> = []
    const start = () => {
      const number = threads.length
      const thread = {
        hasEnded: false,
        load: 0,
        end: Effect.void,
        answer: () => {},
        send: (name: string, args: ReadonlyArray<unknown>, resume: (answer: Answer<unknown>) => void) => {
          said.push([number, name, Array.isArray(args[0]) ? args[0].map(({ sql }) => sql) : args[0]])
          if (name !== "readAll") return resume({ id: 1, value: undefined })
          thread.load++
          thread.answer = () => {
            thread.load = 0
            resume({ id: 1, value: [{ outcome: { rows: [] }, isQuick: false }] })
          }
        }
      }
      threads.push(thread)
      return thread as never
    }
    const pool = yield* ReaderPool.open(start, 2)
    const begin = (sql: string) => Effect.forkChild(pool.read(request(sql)), { startImmediately: true })
    yield* Effect.forEach(["one", "two"], begin)
    const [given] = [yield* begin("three"), yield* begin("four")]
    yield* Effect.yieldNow
    yield* Fiber.interrupt(given)
    threads[0]!.load = 3
    yield* Effect.scoped(pool.view)
    threads[0]!.answer()
    const reports = [[1, "keep", 1], [1, "release", 1]]
    assert.deepStrictEqual<unknown>(said, [
      [0, "readAll", ["one"]],
      [1, "readAll", ["two"]],
      ...reports,
      [0, "readAll", ["four"]]
    ])
  }).pipe(Effect.scoped))
