/** The reader thread pool and the read connections. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { DatabaseSync } from "node:sqlite"
import { ReadConnections } from "../src/internal/database/readConnections.ts"
import * as ReaderPool from "../src/internal/workers/readerPool.ts"
import type { CallResponse } from "../src/internal/workers/worker.ts"
import { request } from "./OneDatabase.ts"

it.effect("a thread that has exited is replaced", () =>
  Effect.gen(function*() {
    let started = 0
    /** The first thread exits on its first query. */
    const start = () => {
      const thread = {
        hasEnded: false,
        load: 0,
        end: Effect.void,
        send: (
          _name: string,
          [requests]: [ReadonlyArray<unknown>],
          resume: (respond: CallResponse<unknown>) => void
        ) => {
          thread.hasEnded = number === 1
          const value = requests.map(() => ({ outcome: { rows: [] }, isFast: true }))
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

it("a chunk can be requested again until the next chunk is requested", () => {
  const queries = new ReadConnections(() => new DatabaseSync(":memory:"))
  queries.openView(1)
  const numbers = () =>
    request("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 80000) SELECT i FROM n")
  const [one, other] = [numbers(), numbers()]
  const first = queries.chunk(1, one, 0)
  assert.strictEqual(queries.chunk(1, one, 0), first)
  assert.strictEqual(queries.chunk(1, other, 0).isLast, false)
  const second = queries.chunk(1, one, 1)
  assert.notDeepEqual(second.outcome, first.outcome)
  const last = queries.chunk(1, one, 2)
  assert.deepStrictEqual([first, second, last].map(({ isLast }) => isLast), [false, false, true])
  assert.strictEqual(queries.chunk(1, one, 2), last)
  const earlier = numbers()
  const unnumbered = [1, 2, 3].map(() => queries.chunk(1, earlier))
  assert.deepStrictEqual(unnumbered, [first, second, last], "older versions do not number the chunks")
  const rejected = [queries.chunk(1, one, 1), queries.chunk(1, one, 4), queries.chunk(1, numbers(), 1)]
  // A new query evicts only finished queries.
  queries.chunk(1, numbers(), 0)
  assert.isFalse(queries.chunk(1, other, 1).isLast)
  for (const chunk of [...rejected, queries.chunk(1, one, 2)]) {
    assert.deepStrictEqual(chunk, {
      outcome: { rejection: { errcode: 1, message: "the rows of this query have already been read" } },
      isLast: true
    })
  }
  queries.close()
})

it("queries reopen the database after a restore", () => {
  let opened = 0
  const queries = new ReadConnections(() => {
    const database = new DatabaseSync(":memory:")
    database.exec(`CREATE TABLE t AS SELECT ${opened++} AS n`)
    return database
  })
  for (const generation of [0, 0, 1, 1]) {
    const [result] = queries.readAll([request("SELECT n FROM t")], generation)
    assert.deepStrictEqual(result?.outcome, { rows: [{ n: generation }] })
  }
  queries.close()
})

it.effect("an interrupted query is dequeued, and a view goes to the least loaded thread", () =>
  Effect.gen(function*() {
    const calls: Array<readonly [thread: number, name: string, what: unknown]> = []
    const threads: Array<{ load: number; hasEnded: boolean; end: Effect.Effect<void>; respond: () => void }> = []
    const start = () => {
      const number = threads.length
      const thread = {
        hasEnded: false,
        load: 0,
        end: Effect.void,
        respond: () => {},
        send: (name: string, args: ReadonlyArray<unknown>, resume: (respond: CallResponse<unknown>) => void) => {
          calls.push([number, name, Array.isArray(args[0]) ? args[0].map(({ sql }) => sql) : args[0]])
          if (name !== "readAll") return resume({ id: 1, value: undefined })
          thread.load++
          thread.respond = () => {
            thread.load = 0
            resume({ id: 1, value: [{ outcome: { rows: [] }, isFast: false }] })
          }
        }
      }
      threads.push(thread)
      return thread as never
    }
    const pool = yield* ReaderPool.open(start, 2)
    const begin = (sql: string) => Effect.forkChild(pool.read(request(sql)), { startImmediately: true })
    yield* Effect.forEach(["one", "two"], begin)
    const [interrupted] = [yield* begin("three"), yield* begin("four")]
    yield* Effect.yieldNow
    yield* Fiber.interrupt(interrupted)
    threads[0]!.load = 3
    yield* Effect.scoped(pool.view)
    threads[0]!.respond()
    const reports = [[1, "openView", 1], [1, "release", 1]]
    assert.deepStrictEqual<unknown>(calls, [
      [0, "readAll", ["one"]],
      [1, "readAll", ["two"]],
      ...reports,
      [0, "readAll", ["four"]]
    ])
  }).pipe(Effect.scoped))
