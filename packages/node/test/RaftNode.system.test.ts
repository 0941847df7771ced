/** The production layer, with real files and sockets. */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import { Backup, FileStorage, Inspection, Survival } from "@effect-raft/storage"
import * as RetainedLog from "@effect-raft/storage/RetainedLog"
import { TcpTransport } from "@effect-raft/transport"
import { assert, it } from "@effect/vitest"
import { ConfigProvider, Context, Effect, Fiber, Layer } from "effect"
import { Locks, Raft, RaftConfig, Replicated } from "effect-raft"
import { SqlClient } from "effect/sql"
import { join } from "node:path"
import { busyMachine } from "../../../test/fixtures/busyMachine.ts"
import { freePorts } from "../../../test/fixtures/freePorts.ts"
import { temporaryDirectory } from "../../../test/fixtures/temporaryDirectory.ts"

const addresses = (count: number) => Effect.map(freePorts(count), (ports) => ports.map((port) => `127.0.0.1:${port}`))

const migrate = SqlClient.SqlClient.use((sql) => sql`CREATE TABLE IF NOT EXISTS users (name TEXT)`)
const insert = SqlClient.SqlClient.use((sql) => sql`INSERT INTO users VALUES ('Ada')`)
const users = SqlClient.SqlClient.use((sql) => sql`SELECT name FROM users`)
const config = RaftConfig.layer(busyMachine)

const nodeOf = (directory: string, env: Record<string, string>) =>
  RaftNode.layer([Sql.service()], { directory, migrate, exitOnFatal: false }).pipe(
    Layer.provide([config, ConfigProvider.layer(ConfigProvider.fromEnvRecord(env))])
  )

it.live("grows from one node to three at other addresses, and keeps its data", () =>
  Effect.gen(function*() {
    const [original = "", moved = "", ...others] = yield* addresses(4)
    const directory = yield* temporaryDirectory
    yield* Effect.provide(insert, nodeOf(directory, { RAFT_TCP_LISTEN: original }))
    const settings = (id: string, address: string) => ({
      RAFT_ID: id,
      RAFT_TCP_LISTEN: address,
      RAFT_TCP_SECRET: "0123456789abcdef"
    })
    const raft = Context.get(yield* Layer.build(nodeOf(directory, settings("n1", moved))), Raft.Raft)
    for (const [index, address] of others.entries()) {
      const id = `n${index + 2}`
      const starting = yield* Effect.forkChild(Layer.build(nodeOf(yield* temporaryDirectory, settings(id, address))))
      yield* raft.addVoter({ id, address })
      assert.deepEqual(yield* Effect.provideContext(users, yield* Fiber.join(starting)), [{ name: "Ada" }])
    }
    assert.deepStrictEqual((yield* raft.status).members.map(({ address }) => address), [moved, ...others])
  }))

it.live.each([{ log: "raft", list: "RAFT_MEMBERS" }, { log: ".", list: "RAFT_PEERS" }])(
  "opens a directory of the separate layers: log in $log, with $list",
  ({ list, log }) =>
    Effect.gen(function*() {
      const [address = ""] = yield* addresses(1)
      const directory = yield* temporaryDirectory
      const separate = Replicated.node([Sql.service({ file: join(directory, "app.db") }), Locks.layer], {
        id: "a",
        bootstrap: { members: [{ id: "a", address }] }
      }).pipe(
        Layer.provide([
          FileStorage.layer({ directory: join(directory, log) }),
          TcpTransport.layer({ listen: address }),
          config
        ])
      )
      yield* Effect.provide(Effect.andThen(migrate, insert), separate)
      const node = nodeOf(directory, { RAFT_ID: "a", [list]: `a=${address}` })
      assert.deepEqual(yield* Effect.provide(users, node), [{ name: "Ada" }])
    })
)

it.live("offline tools find the log in the data directory", () =>
  Effect.gen(function*() {
    const [address = ""] = yield* addresses(1)
    const directory = yield* temporaryDirectory
    const snapshot = Raft.Raft.use((raft) => raft.snapshot)
    const atLeast = yield* Effect.provide(snapshot, nodeOf(directory, { RAFT_TCP_LISTEN: address }))
    assert.strictEqual((yield* Inspection.inspect(directory)).directory, join(directory, "raft"))
    assert.strictEqual((yield* Survival.summarize(directory)).id, "n1")
    yield* RetainedLog.open(directory)
    yield* Backup.make({ directory, file: join(directory, "backup"), atLeast })
  }))

it.live("a remote client reaches a node with a generated ID by its address", () =>
  Effect.gen(function*() {
    const [down = "", address = ""] = yield* addresses(2)
    yield* Layer.build(nodeOf(yield* temporaryDirectory, { RAFT_ID: "a", RAFT_PEERS: `a=${address}` }))
    const client = Replicated.client([Locks.Locks], { members: [{ address: down }, { address }] }).pipe(
      Layer.provide(TcpTransport.layerClient())
    )
    assert.isAbove(yield* Effect.provide(Locks.withLock("report", Effect.succeed), client), 0)
  }))
