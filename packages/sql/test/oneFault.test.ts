/** One request of a program outside fails, or its answer is lost. */
import * as Sql from "@effect-raft/sql"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer, Stream } from "effect"
import { MemoryNetwork, MemoryStorage } from "effect-raft"
import { SqlClient, type SqlError } from "effect/sql"
import { createServer } from "node:http"
import { questions } from "../src/internal/remote/messages.ts"
import { serve, urlOf } from "./route.ts"

const member = Effect.gen(function*() {
  const node = Sql.layer({ id: "n1", bootstrap: { members: [{ id: "n1", address: "n1" }] }, file: ":memory:" }).pipe(
    Layer.provide([MemoryStorage.layer, Layer.provide(MemoryNetwork.layerTransport, MemoryNetwork.layer())])
  )
  const sql = Context.get(yield* Layer.build(Layer.fresh(node)), SqlClient.SqlClient)
  return { url: yield* serve(sql), sql }
})

const ways = ["is lost", "is refused", "loses its answer"] as const

/** Passes requests on to a member. The first one with this name meets the fault. */
const faulty = Effect.fnUntraced(function*(target: string, name: string, way: typeof ways[number]) {
  const asked: Array<string> = []
  const server = createServer(async (request, response) => {
    const pieces: Array<Buffer> = []
    for await (const piece of request) pieces.push(piece)
    const body = Buffer.concat(pieces)
    const { _tag } = questions.decode(body).head
    const isFirst = _tag === name && !asked.includes(name)
    asked.push(_tag)
    if (isFirst && way === "is lost") return void response.destroy()
    if (isFirst && way === "is refused") return void response.writeHead(404).end()
    const answer = await fetch(target, {
      method: "POST",
      headers: { "content-type": "application/octet-stream" },
      body
    })
    const bytes = new Uint8Array(await answer.arrayBuffer())
    if (isFirst) return void response.destroy()
    response.writeHead(answer.status).end(bytes)
  })
  yield* Effect.acquireRelease(
    Effect.callback<void>((resume) => void server.listen(0, "127.0.0.1", () => resume(Effect.void))),
    () => Effect.sync(() => server.close().closeAllConnections())
  )
  return { url: urlOf(server), asked }
})

const many = 100_000

/** What a program does. Each part says what it got. */
const parts = (sql: SqlClient.SqlClient) => {
  const count = sql<{ n: number }>`SELECT count(*) AS n FROM t`.pipe(Effect.map(([row]) => row?.n))
  return {
    reads: count,
    transfers: sql.withTransaction(Effect.gen(function*() {
      const before = yield* count
      yield* sql`INSERT INTO t VALUES ('in a transaction')`
      return [before, yield* count]
    })),
    looks: sql.withTransaction(Effect.all([count, count])),
    reports: Sql.readOnly(Effect.all([count, count])).pipe(Effect.provideService(SqlClient.SqlClient, sql)),
    streams: Stream.runFold(
      sql<{ i: number }>`
        WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${many}) SELECT i FROM n`.stream,
      () => 0,
      (sum, { i }) => sum + i
    )
  }
}

describe.each(ways)("one request of a program outside that %s", (way) => {
  it.live.each(
    [
      ["CatchUp", "transfers"],
      ["Read", "reads"],
      ["Next", "transfers"],
      ["Check", "looks"],
      ["Keep", "reports"],
      ["ReadKept", "reports"],
      ["Release", "reports"],
      ["Keep", "streams"],
      ["NextPiece", "streams"]
    ] as const
  )("is sent again, and changes nothing: %s when it %s", ([name, part]) =>
    Effect.gen(function*() {
      const { sql: own, url } = yield* member
      yield* own`CREATE TABLE t (what)`
      const { asked, url: broken } = yield* faulty(url, name, way)
      const services = yield* Layer.build(Layer.fresh(Sql.layerHttp({ urls: [broken] })))
      const got = yield* parts(Context.get(services, SqlClient.SqlClient))[part]
      const expected = { reads: 0, transfers: [0, 1], looks: [0, 0], reports: [0, 0], streams: many * (many + 1) / 2 }
      assert.deepStrictEqual(got, expected[part])
      assert.isAtLeast(asked.filter((each) => each === name).length, 2)
      assert.deepStrictEqual(yield* parts(own).reads, part === "transfers" ? 1 : 0)
    }).pipe(Effect.scoped))

  it.live.each(["writes", "transfers"] as const)(
    "is sent again only if it has certainly not written: %s",
    (part) =>
      Effect.gen(function*() {
        const { sql: own, url } = yield* member
        yield* own`CREATE TABLE t (what)`
        const { asked, url: broken } = yield* faulty(url, "Commit", way)
        const services = yield* Layer.build(Layer.fresh(Sql.layerHttp({ urls: [broken] })))
        const sql = Context.get(services, SqlClient.SqlClient)
        const work: Effect.Effect<unknown, SqlError.SqlError> = part === "writes"
          ? sql`INSERT INTO t VALUES (1)`
          : parts(sql).transfers
        const exit = yield* Effect.exit(Effect.mapError(work, ({ isRetryable, reason }) => [reason._tag, isRetryable]))
        const count = yield* parts(own).reads
        const commits = asked.filter((each) => each === "Commit").length
        if (way === "is refused") {
          assert.isTrue(Exit.isSuccess(exit))
          assert.deepStrictEqual([count, commits], [1, 2])
        } else {
          assert.deepStrictEqual(exit, Exit.fail(["ConnectionError", false]))
          assert.deepStrictEqual([count, commits], [way === "is lost" ? 0 : 1, 1])
        }
      }).pipe(Effect.scoped)
  )
})
