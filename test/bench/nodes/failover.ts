/**
 * A node whose callers run continuously, one call at a time each, and that reports when they resumed after a fault.
 *
 *     node failover.ts <id> <directory> <port,port,port> <service | lease | sql> <HTTP port,port,port>
 *
 * Each line on stdin is a Unix time in milliseconds. The response has the leader and, for each caller, the time from
 * then until the end of its first successful call that began later. Each process also runs a remote client.
 */
import * as Sql from "@effect-raft/sql"
import { TcpTransport } from "@effect-raft/transport"
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Console, Context, Effect, Layer, Logger, Record, Schedule, Stream } from "effect"
import { Raft, Replicated } from "effect-raft"
import { HttpRouter } from "effect/http"
import { SqlClient } from "effect/sql"
import { createServer } from "node:http"
import { createInterface } from "node:readline"
import { Counter } from "./Counter.ts"
import * as Member from "./member.ts"

const [nodeArgs, [workload, httpPorts = ""]] = Member.parseArguments()
const { members } = Member.addresses(nodeArgs)

const now = () => performance.timeOrigin + performance.now()

/** The delay between two calls of a caller, in milliseconds. */
const interval = 10

/** Starts a caller. Returns a function that waits for its first success after a given time. */
const startCaller = Effect.fnUntraced(function*(call: Effect.Effect<unknown, unknown>) {
  const calls: Array<{ readonly began: number; readonly ended: number }> = []
  const once = Effect.suspend(() => {
    const began = now()
    return Effect.map(call, () => calls.push({ began, ended: now() }))
  })
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(Effect.ignore(once), Effect.sleep(interval))))
  return Effect.fnUntraced(function*(since: number) {
    while (true) {
      const first = calls.find(({ began }) => began > since)
      if (first !== undefined) return first.ended - since
      yield* Effect.sleep(interval)
    }
  })
})

const serve = Effect.fnUntraced(function*(calls: Readonly<Record<string, Effect.Effect<unknown, unknown>>>) {
  const raft = yield* Raft.Raft
  const callers = yield* Effect.all(Record.map(calls, startCaller))
  yield* Stream.runForEach(
    Stream.orDie(Stream.fromAsyncIterable(createInterface({ input: process.stdin }), (error) => error)),
    Effect.fnUntraced(function*(since) {
      const operations = yield* Effect.all(Record.map(callers, (resumed) => resumed(Number(since))))
      yield* Console.log(JSON.stringify({ operations, leader: (yield* raft.status).leader }))
    })
  )
})

const service = Effect.gen(function*() {
  const local = yield* Counter
  const write = local.Add({ by: 1 })
  if (workload === "lease") return yield* serve({ write, read: local.Total({}, { consistency: "lease" }) })
  const client = Replicated.client([Counter], { members, cluster: Member.cluster })
  const remote = Context.get(yield* Layer.build(Layer.provide(client, TcpTransport.layerClient())), Counter)
  yield* serve({ write, read: local.Total(), remote: remote.Add({ by: 1 }) })
}).pipe(Effect.scoped, Effect.provide(Member.layer(nodeArgs, [Counter.layer])))

/** Each caller updates its own row, so transactions do not conflict. */
const transactionOf = (sql: SqlClient.SqlClient, name: string) =>
  sql.withTransaction(Effect.gen(function*() {
    const [row] = yield* sql<{ total: number }>`SELECT total FROM totals WHERE name = ${name}`
    yield* sql`INSERT OR REPLACE INTO totals VALUES (${name}, ${(row?.total ?? 0) + 1})`
  }))

const database = Effect.gen(function*() {
  const { id } = nodeArgs
  const ports = httpPorts.split(",").map(Number)
  const port = ports[members.findIndex((member) => member.id === id)]
  const context = yield* HttpRouter.serve(Sql.route("/sql", { allows: ["read", "change", "schema"] }), {
    disableLogger: true
  }).pipe(
    Layer.provide(NodeHttpServer.layer(createServer, { host: "127.0.0.1", port })),
    Layer.provideMerge(Member.layer(nodeArgs, [Sql.service()])),
    Layer.build
  )
  const local = Context.get(context, SqlClient.SqlClient)
  yield* Effect.retry(local`CREATE TABLE IF NOT EXISTS totals (name TEXT PRIMARY KEY, total)`, Schedule.spaced(100))
  // The client starts with the next member, so that one client uses the leader until it is killed.
  const urls = ports.map((_, i) => `http://127.0.0.1:${ports[(ports.indexOf(port ?? 0) + 1 + i) % ports.length]}/sql`)
  const remote = Context.get(yield* Layer.build(Sql.layerHttp({ urls })), SqlClient.SqlClient)
  const calls = { member: transactionOf(local, id), http: transactionOf(remote, `${id} client`) }
  yield* Effect.provide(serve(calls), context)
}).pipe(Effect.scoped)

const program: Effect.Effect<void, unknown> = workload === "sql" ? database : service

NodeRuntime.runMain(Effect.provide(program, Logger.layer([])))
