/** One application on three nodes, with each pair of storage and transport. */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import { assert, it } from "@effect/vitest"
import { Cron, Effect, Layer, References, Schedule, type Scope } from "effect"
import { Locks, MemoryNetwork, MemoryStorage, RaftConfig, ReplicatedCron } from "effect-raft"
import type { StorageError } from "effect-raft/Storage"
import { Transport } from "effect-raft/Transport"
import { Migrator, SqlClient } from "effect/sql"
import { existsSync } from "node:fs"
import { join } from "node:path"
import { endpoint } from "../../examples/websocket/test/endpoint.ts"
import { temporaryDirectory } from "../../packages/storage/test/temporaryDirectory.ts"
import { busyMachine } from "../fixtures/busyMachine.ts"
import { sampleOf } from "../fixtures/completeRun.ts"
import { freePorts } from "../fixtures/freePorts.ts"

const migrate = Migrator.make({})({
  loader: Migrator.fromRecord({
    "1_tables": Effect.gen(function*() {
      const sql = yield* SqlClient.SqlClient
      yield* sql`CREATE TABLE counter (total INTEGER NOT NULL)`
      yield* sql`CREATE TABLE ticks (round INTEGER PRIMARY KEY)`
      yield* sql`INSERT INTO counter VALUES (0)`
    })
  })
})

const tick = (round: number) =>
  ReplicatedCron.make({
    name: "tick",
    cron: Cron.parseUnsafe("* * * * * *"),
    execute: SqlClient.SqlClient.use((sql) => Effect.asVoid(sql`INSERT OR IGNORE INTO ticks VALUES (${round})`))
  })

/** There is no transaction, so only the lock prevents a lost update. */
const increment = Effect.gen(function*() {
  const sql = yield* SqlClient.SqlClient
  for (const { total } of yield* sql<{ total: number }>`SELECT total FROM counter`) {
    yield* sql`UPDATE counter SET total = ${total + 1}`
  }
}).pipe(Locks.withLock("counter"))

const check = Effect.fnUntraced(function*(round: number) {
  const sql = yield* SqlClient.SqlClient
  assert.deepStrictEqual(yield* sql`SELECT total FROM counter`.values, [[3 * round]])
  yield* Effect.repeat(sql`SELECT * FROM ticks`, {
    until: (rows) => rows.length === round,
    schedule: Schedule.spaced(50)
  })
})

const storages: Record<string, () => RaftNode.Layers<never, never, StorageError>["storage"]> = {
  file: () => undefined,
  SQLite: () => (directory) => SqliteStorage.layer({ file: join(directory, "raft.db") }),
  memory: () => MemoryStorage.layerDisk(MemoryStorage.makeDisk())
}

type MakeEndpoint = (
  id: string
) => Effect.Effect<{ address: string; transport?: Transport["Service"] }, never, Scope.Scope>

const networks: Record<string, () => MakeEndpoint> = {
  TCP: () => () => Effect.map(freePorts(1), ([port]) => ({ address: `127.0.0.1:${port}` })),
  WebSocket: () => () => endpoint("secret"),
  memory: () => {
    const transport = MemoryNetwork.make()
    return (address) => Effect.succeed({ address, transport })
  }
}

/** Each start waits for an election, and each stop for a successor that is stopping too. */
const timeouts = { ...busyMachine, electionTimeout: 500, shutdownTimeout: 200 }

const concurrently = { concurrency: "unbounded" } as const

for (const [row, [storageName, makeStorage]] of Object.entries(storages).entries()) {
  for (const [networkName, makeNetwork] of sampleOf(Object.entries(networks), 3, row)) {
    it.live(`SQL, a migration, a lock and cron survive a restart on ${storageName} storage over ${networkName}`, () =>
      Effect.gen(function*() {
        const root = yield* temporaryDirectory
        const makeEndpoint = makeNetwork()
        const hosts = yield* Effect.forEach(
          ["n1", "n2", "n3"],
          (id) => Effect.map(makeEndpoint(id), (found) => ({ id, ...found }))
        )
        const layers = hosts.map(({ id, transport }) =>
          RaftNode.layer([Sql.service()], {
            id,
            members: hosts.map(({ address, id }) => ({ id, address })),
            directory: join(root, id),
            storage: makeStorage(),
            transport: transport && Layer.succeed(Transport, transport),
            exitOnFatal: false,
            migrate
          })
        )

        for (const round of [1, 2]) {
          yield* Effect.scoped(Effect.gen(function*() {
            const nodes = yield* Effect.forEach(layers, (node) => Layer.build(Layer.fresh(node)), concurrently)
            // The jobs start last, so they stop while there is still a quorum.
            for (const node of nodes) yield* Effect.provide(Layer.build(tick(round)), node)
            yield* Effect.forEach(nodes, (node) => Effect.provide(increment, node), concurrently)
            yield* Effect.forEach(nodes, (node) => Effect.provide(check(round), node), concurrently)
          }))
        }
        assert.strictEqual(existsSync(join(root, "n1", "raft.db")), storageName === "SQLite")
      }).pipe(
        Effect.provide(RaftConfig.layer(timeouts)),
        Effect.provideService(References.MinimumLogLevel, "Error")
      ))
  }
}
