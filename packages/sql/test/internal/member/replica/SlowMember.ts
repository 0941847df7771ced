/** A member that runs a slow statement. The statement is endless, so each test decides when it ends. */
import * as Sql from "@effect-raft/sql"
import { Context, Effect, Layer } from "effect"
import { Locks, MemoryNetwork, MemoryStorage, Operator, Raft, RaftConfig, Replicated } from "effect-raft"
import { SqlClient } from "effect/sql"
import { join } from "node:path"
import { busyMachine } from "../../../../../../test/fixtures/busyMachine.ts"
import { eventually } from "../../../../../../test/fixtures/eventually.ts"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { encodeV2, markUnsampled } from "../../../../src/internal/statements/protocol/commandCodec.ts"
import { command, request } from "../../../OneDatabase.ts"
import { clientOf, serve } from "../../../route.ts"
import { endlessIf } from "../../../runaway.ts"

const requestTimeout = 1500
export const slow = `INSERT INTO orders ${endlessIf("'secret' <> ''")}`
export const stale = Sql.withConsistency({ consistency: "stale" })
export const query = (sql: SqlClient.SqlClient) => sql<{ n: number }>`SELECT count(*) AS n FROM visits`

/** Starts a member whose database runs alone, or behind an apply queue. */
export const start = Effect.fnUntraced(function*(isAlone: boolean) {
  const directory = yield* temporaryDirectory
  const network = yield* Layer.build(Layer.fresh(MemoryNetwork.layer()))
  const transport = Layer.provide(MemoryNetwork.layerTransport, Layer.succeedContext(network))
  const members = [{ id: "n1", address: "n1" }]
  const service = Sql.service({
    file: join(directory, "n1.db"),
    allows: ["read"],
    maxStatementTimeout: "5 minutes",
    statementTimeout: "1 second"
  })
  const options = { id: "n1", bootstrap: { members } }
  const base = Layer.mergeAll(MemoryStorage.layer, transport, RaftConfig.layer({ ...busyMachine, requestTimeout }))
  const services: Context.Context<SqlClient.SqlClient | Raft.Raft> = isAlone
    ? yield* Layer.build(Layer.provide(Replicated.node([service], options), base))
    : yield* Layer.build(Layer.provide(Replicated.node([Locks.layer, service], options), base))
  const [sql, raft] = [Context.get(services, SqlClient.SqlClient), Context.get(services, Raft.Raft)]
  const ready = Effect.provideContext(Raft.ready, services)
  yield* ready
  yield* Effect.retry(sql`CREATE TABLE IF NOT EXISTS orders (n); CREATE TABLE IF NOT EXISTS visits (n)`, { times: 10 })
  const client = Layer.provide(Replicated.client([Sql.Remote], { members, requestTimeout: 60_000 }), transport)
  const connected = Context.get(yield* Layer.build(Layer.provide(Sql.layerClient(), client)), SqlClient.SqlClient)
  const clients = [sql, connected, yield* clientOf({ urls: [yield* serve(sql)], requestTimeout: 60_000 })]
  const operator = yield* Effect.provideContext(Operator.connect({ members }), yield* Layer.build(transport))
  /** Commits a statement to the log without a trial. */
  const log = Effect.fnUntraced(function*(text: string) {
    const before = (yield* raft.status).commit
    const bytes = encodeV2(command(request(text)))
    markUnsampled(bytes)
    yield* Effect.forkScoped(Effect.exit(raft.propose(bytes)))
    yield* eventually("the command is committed", raft.status, { until: ({ commit }) => commit > before, every: 1 })
  })
  return { clients, log, operator, ready, sql }
})
