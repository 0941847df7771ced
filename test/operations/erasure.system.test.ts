/** The steps of the guide's "Erase deleted data" leave a deleted row in no file of three nodes. */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import { assert, it } from "@effect/vitest"
import { ConfigProvider, Context, Effect, Exit, Layer, Logger, Schedule, Schema, Scope } from "effect"
import { MemoryNetwork, Raft, RaftConfig, Replicated, Table } from "effect-raft"
import { SqlClient } from "effect/sql"
import { spawnSync } from "node:child_process"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { temporaryDirectory } from "../../packages/storage/test/temporaryDirectory.ts"
import { busyMachine } from "../fixtures/busyMachine.ts"
import { sampleOf } from "../fixtures/completeRun.ts"

const Users = Table.schema(Schema.Int, Schema.Struct({ email: Schema.String }), { indexes: {} })

class Accounts extends Replicated.Service<Accounts>()("app/Accounts", {
  state: Users,
  commands: {
    Save: Replicated.command({ payload: { id: Schema.Int, email: Schema.String } }),
    Delete: Replicated.command({ payload: { id: Schema.Int } })
  },
  queries: {}
}) {
  static readonly layer = Accounts.toLayer(Table.empty(Users), {
    Save: (users, { email, id }) => [Table.set(users, id, { email }), undefined],
    Delete: (users, { id }) => [Table.remove(users, id), undefined]
  })
}

const [typedMarker, sqlMarker] = ["typed.marker@example.com", "sql.marker@example.com"]
const ids = ["n1", "n2", "n3"]
const members = ids.map((id) => ({ id, address: `${id}:7101` }))

/** Another process searches, because reading a database in this process would release the node's locks. */
const filesWith = (marker: string, cwd: string): ReadonlyArray<string> => {
  const { error, stdout } = spawnSync("grep", ["-rlF", marker, "."], { cwd, encoding: "utf8" })
  assert.isUndefined(error)
  return stdout.split("\n").filter((line) => line !== "")
}

interface Settings {
  readonly env?: Readonly<Record<string, string>>
  readonly recoveryWindow?: 0
}

const makeCluster = Effect.fnUntraced(function*(root: string, storage: "FileStorage" | "SqliteStorage") {
  const [outer, network] = [yield* Effect.scope, MemoryNetwork.make()]
  const logOf = (id: string) => join(root, id, "raft.db")
  const start = Effect.fnUntraced(function*(id: string, { env = {}, ...options }: Settings = {}) {
    const scope = yield* Scope.fork(outer)
    const layer = RaftNode.serve([Accounts.layer, Sql.service(options)]).pipe(
      Layer.provide([
        storage === "FileStorage" ? RaftNode.layerFiles : SqliteStorage.layer({ file: logOf(id) }),
        MemoryNetwork.layerTransport
      ]),
      Layer.provide(RaftNode.layerSettings({ id, members, directory: join(root, id), exitOnFatal: false })),
      Layer.provide([
        Layer.succeed(MemoryNetwork.MemoryNetwork, network),
        RaftConfig.layer(busyMachine),
        Logger.layer([]),
        ConfigProvider.layer(ConfigProvider.fromEnv({ env }))
      ])
    )
    const context = yield* Layer.buildWithScope(Layer.fresh(layer), scope)
    const [raft, accounts] = [Context.get(context, Raft.Raft), Context.get(context, Accounts)]
    return { id, scope, raft, accounts, sql: Context.get(context, SqlClient.SqlClient) }
  })
  const nodes = yield* Effect.forEach(ids, (id) => start(id), { concurrency: "unbounded" })
  /** A rolling restart, which vacuums a `SqliteStorage` while its node is stopped. */
  const restart = Effect.fnUntraced(function*(settings: Settings, restarted = ids) {
    for (const [at, { id, scope }] of nodes.entries()) {
      if (!restarted.includes(id)) continue
      yield* Scope.close(scope, Exit.void)
      if (storage === "SqliteStorage") {
        const database = new DatabaseSync(logOf(id))
        database.exec("VACUUM")
        database.close()
      }
      nodes[at] = yield* start(id, settings)
    }
  })
  const statuses = Effect.suspend(() => Effect.forEach(nodes, ({ raft }) => raft.status))
  const lastIndex = Effect.map(statuses, (all) => Math.max(...all.map(({ last }) => last)))
  const snapshots = Effect.gen(function*() {
    const last = yield* lastIndex
    yield* Effect.repeat(statuses, {
      until: (all) => all.every(({ applied }) => applied >= last),
      schedule: Schedule.spaced(10)
    })
    yield* Effect.forEach(nodes, ({ raft }) => raft.snapshot, { concurrency: "unbounded" })
  })
  const first = () => nodes[0] ?? assert.fail("no node")
  /** "Wait for compaction". */
  const compact = Effect.fnUntraced(function*(writes: number) {
    const last = yield* lastIndex
    const write = first().accounts.Save({ id: 2, email: "kept@example.com" })
    yield* Effect.replicateEffect(write, writes, { concurrency: 500, discard: true })
    yield* snapshots
    for (const { first } of yield* statuses) assert.isAbove(first, last)
  })
  return { first, restart, snapshots, compact }
})

const cases = [
  { storage: "FileStorage", traffic: "busy" },
  { storage: "FileStorage", traffic: "quiet" },
  { storage: "SqliteStorage", traffic: "busy" },
  { storage: "SqliteStorage", traffic: "quiet" }
] as const

it.live.each(sampleOf(cases, 2, 0))(
  "erases rows from a $traffic cluster on $storage",
  ({ storage, traffic }) =>
    Effect.gen(function*() {
      const root = yield* temporaryDirectory
      const { compact, first, restart, snapshots } = yield* makeCluster(root, storage)
      yield* first().sql`CREATE TABLE users (id INTEGER PRIMARY KEY, email TEXT UNIQUE)`
      yield* first().sql`INSERT INTO users VALUES (1, ${sqlMarker}), (2, 'kept@example.com')`
      yield* first().accounts.Save({ id: 1, email: typedMarker })
      yield* snapshots
      // A clean stop after a command leaves a checkpoint.
      yield* first().accounts.Save({ id: 2, email: "kept@example.com" })
      yield* restart({}, ["n1"])
      const { accounts, sql } = first()
      yield* accounts.Delete({ id: 1 })
      yield* sql`DELETE FROM users WHERE email = ${sqlMarker}`
      for (const marker of [typedMarker, sqlMarker]) {
        for (const id of ids) assert.isNotEmpty(filesWith(marker, join(root, id)), `${marker} on ${id}`)
      }
      assert.match(filesWith(typedMarker, root).join(), /checkpoint-a\.state/)

      yield* sql`VACUUM`
      if (traffic === "quiet") yield* restart({ env: { RAFT_ENTRIES_KEPT: "1" } })
      for (let round = 0; round < 2; round++) yield* compact(traffic === "quiet" ? 1 : RaftConfig.defaults.entriesKept)
      // The restart would hide what a running node keeps.
      const remaining = [typedMarker, sqlMarker].flatMap((marker) => filesWith(marker, root))
      assert.deepStrictEqual(remaining.filter((file) => !/archive|raft\.db(-wal)?$/.test(file)), [])
      yield* restart({ recoveryWindow: 0 })

      assert.deepStrictEqual([filesWith(typedMarker, root), filesWith(sqlMarker, root)], [[], []])
      assert.deepStrictEqual(yield* first().sql`SELECT email FROM users`, [{ email: "kept@example.com" }])
    })
)
