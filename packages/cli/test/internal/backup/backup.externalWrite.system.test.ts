/** Backups and exports of a cluster in which another program has committed to a member's database file. */
import { assert, it, vi } from "@effect/vitest"
import { Context, Effect, Latch, Layer, Logger } from "effect"
import { MemoryNetwork, MemoryStorage, RaftConfig, Replicated } from "effect-raft"
import { Transport } from "effect-raft/Transport"
import { SqlClient } from "effect/sql"
import { TestConsole } from "effect/testing"
import { existsSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { Counter } from "../../../../../examples/counter/src/Counter.ts"
import { busyMachine } from "../../../../../test/fixtures/busyMachine.ts"
import { eventually } from "../../../../../test/fixtures/eventually.ts"
import { sqlNode, sqlService } from "../../../../../test/fixtures/sqlNode.ts"
import { temporaryDirectory } from "../../../../../test/fixtures/temporaryDirectory.ts"
import { ExternalWrites } from "../../../../sql/src/internal/member/divergence/externalWrites.ts"
import * as Connect from "../../../src/internal/connection/connect.ts"
import { effectRaft } from "../../Directory.ts"

const mixed: typeof sqlNode = (options) => Replicated.node([Counter.layer, sqlService(options)], options)

const execute = (file: string, sql: string) => {
  using database = new DatabaseSync(file, { timeout: 5000 })
  return database.prepare(sql).all()
}

/** Starts members whose comparison of all rows lasts until `mayCompare` opens, as that of a large database would. */
const start = Effect.fnUntraced(function*(ids: ReadonlyArray<string>, layer: typeof sqlNode) {
  const mayCompare = yield* Latch.make()
  const { run: compare } = ExternalWrites.prototype
  using spy = vi.spyOn(ExternalWrites.prototype, "run")
  spy.mockImplementation(function(this: ExternalWrites, scan, options) {
    return compare.call(this, mayCompare.whenOpen(scan), options)
  })
  const root = yield* temporaryDirectory
  const network = Context.get(yield* Layer.build(MemoryNetwork.layer()), MemoryNetwork.MemoryNetwork)
  const transport = Layer.succeed(Transport, { join: network.join })
  const members = ids.map((id) => ({ id, address: `${id}:1` }))
  const path = (name: string) => join(root, name)
  const clients = yield* Effect.forEach(ids, (id) =>
    layer({ id, bootstrap: { members }, file: path(`${id}.db`) }).pipe(
      Layer.provide([MemoryStorage.layer, transport, RaftConfig.layer(busyMachine)]),
      Layer.fresh,
      Layer.build,
      Effect.map(Context.get(SqlClient.SqlClient)),
      Effect.provide(Logger.layer([]))
    ), { concurrency: "unbounded" })
  // Samples cover only the ends of such a table.
  yield* clients[0]!`CREATE TABLE t (id INTEGER PRIMARY KEY) WITHOUT ROWID;
    WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < 100) INSERT INTO t SELECT i FROM s`
  for (const sql of clients) yield* sql`SELECT * FROM t`
  const run = (...args: ReadonlyArray<string>) =>
    effectRaft(...args, "--nodes", ids.map((id) => `${id}=${id}:1`).join()).pipe(
      Effect.provideService(Connect.Network, transport),
      Effect.provide(Layer.fresh(TestConsole.layer))
    )
  return { mayCompare, path, run }
})

it.live("a modified member takes snapshots, but supplies no backup or export until its rows are confirmed", () =>
  Effect.gen(function*() {
    const { mayCompare, path, run } = yield* start(["n1", "n2", "n3"], mixed)
    const { id: leader } = JSON.parse((yield* run("snapshot", "--json")).out)
    const followers = ["n1", "n2", "n3"].filter((id) => id !== leader)
    for (const id of followers) execute(path(`${id}.db`), "DELETE FROM t WHERE id = 50")
    const from = ["--from", followers[0]!]

    const { code, err } = yield* run("backup", path("app.backup"), ...from)
    assert.deepStrictEqual([code, existsSync(path("app.backup"))], [1, false])
    assert.include(err, "another process has written to its database file")
    assert.strictEqual((yield* run("snapshot", followers[0]!)).code, 0)
    assert.strictEqual((yield* run("sql", "export", path("copy.db"))).code, 0)
    assert.lengthOf(execute(path("copy.db"), "SELECT * FROM t"), 100)

    for (const id of followers) execute(path(`${id}.db`), "INSERT INTO t VALUES (50)")
    yield* mayCompare.open
    yield* eventually("the follower supplies an export", run("sql", "export", path("later.db"), ...from), {
      until: ({ code }) => code === 0,
      every: 100
    })
    assert.lengthOf(execute(path("later.db"), "SELECT * FROM t"), 100)
  }))

it.live("a sole member supplies a backup although its file was modified", () =>
  Effect.gen(function*() {
    const { path, run } = yield* start(["n1"], sqlNode)
    execute(path("n1.db"), "DELETE FROM t WHERE id = 50")
    const { code, err } = yield* run("backup", path("app.backup"))
    assert.strictEqual(code, 0, err)
  }))
