/**
 * A process that writes continuously to SQL, a typed service and locks, as a member or as a remote client.
 * It runs on 0.5.0 and later. It prints each acknowledged write, and all stored keys for each line of stdin.
 */
import * as Sql from "@effect-raft/sql"
import { FileStorage } from "@effect-raft/storage"
import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import { TcpTransport } from "@effect-raft/transport"
import { NodeRuntime } from "@effect/platform-node"
import { Effect, Layer, Logger, Schedule, Schema } from "effect"
import { Locks, Raft, RaftConfig, Replicated } from "effect-raft"
import { SqlClient } from "effect/sql"
import { join } from "node:path"
import { createInterface } from "node:readline"

export interface Settings {
  /** A process that is not in `members` is a remote client. */
  readonly id: string
  readonly members: ReadonlyArray<{ readonly id: string; readonly address: string }>
  /** Whether the node waits to be added to a cluster. */
  readonly joins?: boolean
  readonly directory: string
  readonly storage: "files" | "sqlite"
}

const { directory, id, joins, members, storage }: Settings = JSON.parse(process.argv[2]!)
const address = members.find((each) => each.id === id)?.address

class Order extends Schema.Class<Order>("Order")({ key: Schema.String }) {}

class Orders extends Replicated.Service<Orders>()("shop/Orders", {
  state: Schema.Array(Order),
  commands: { Add: Replicated.command({ payload: { key: Schema.String } }) },
  queries: { Keys: Replicated.query({ success: Schema.Array(Schema.String) }) }
}) {
  static readonly layer = Orders.toLayer([], {
    Add: (orders, { key }) => [[...orders, new Order({ key })], undefined],
    Keys: (orders) => orders.map(({ key }) => key)
  })
}

const member = (listen: string) =>
  Replicated.node(
    [Orders.layer, Locks.layer, Sql.service({ file: join(directory, "app.db"), allows: ["read", "change"] })],
    { id, bootstrap: joins === true ? undefined : { members } }
  ).pipe(
    Layer.provide([
      storage === "files"
        ? FileStorage.layer({ directory: join(directory, "raft") })
        : SqliteStorage.layer({ file: join(directory, "raft.db") }),
      TcpTransport.layer({ listen })
    ]),
    // A restarted member usually needs a snapshot, which a leader of the other version may have taken.
    Layer.provide(
      RaftConfig.layer({ snapshotEntries: 200, entriesKept: 10, electionTimeout: 2000, requestTimeout: 60_000 })
    )
  )

const client = Sql.layerClient().pipe(
  Layer.provideMerge(Replicated.client([Orders, Locks.Locks, Sql.Remote], { members, requestTimeout: 60_000 })),
  Layer.provide(TcpTransport.layerClient())
)

const print = (event: string, value: unknown) => Effect.sync(() => console.log(JSON.stringify([event, value])))

const retried = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.retry(Effect.tapError(effect, Effect.logWarning), Schedule.spaced(100))

const main = Effect.gen(function*() {
  const [sql, orders] = [yield* SqlClient.SqlClient, yield* Orders]
  const rows = Effect.map(sql`SELECT key FROM orders ORDER BY id`.values, (all) => all.flat())
  const read = Effect.flatMap(retried(Effect.all([rows, orders.Keys()])), (keys) => print("keys", keys.flat()))
  createInterface({ input: process.stdin }).on("close", () => process.exit(0)).on("line", () => Effect.runFork(read))
  process.stdin.unref()
  yield* retried(
    address === undefined
      ? sql`SELECT 1 FROM orders`
      : sql`CREATE TABLE IF NOT EXISTS orders (id INTEGER PRIMARY KEY, key TEXT)`
  )
  const insert = (key: string) => sql`INSERT INTO orders (key) VALUES (${key})`
  const writes: ReadonlyArray<(key: string) => Effect.Effect<unknown, unknown, Locks.Locks>> = [
    insert,
    (key) => sql.withTransaction(Effect.andThen(sql`SELECT 1 FROM orders WHERE key = ${key}`, insert(key))),
    (key) => orders.Add({ key }),
    (key) => Locks.withLock(key, () => orders.Add({ key }))
  ]
  for (let number = 0;; number++) {
    const key = `${id}/${process.pid}/${number}`
    yield* Effect.matchEffect(writes[number % writes.length]!(key), {
      onSuccess: () => print("acknowledged", key),
      onFailure: (error) => print("failed", `${key}: ${error}`)
    })
    yield* Effect.sleep(200)
  }
})

const program: Effect.Effect<void, unknown> = address === undefined
  ? Effect.provide(main, client)
  : Effect.provide(Effect.andThen(Raft.ready, main), member(address))

program.pipe(
  Effect.tapError((error) => Effect.logError(String(error))),
  Effect.provideService(Logger.LogToStderr, true),
  NodeRuntime.runMain({ teardown: Raft.teardown, disableErrorReporting: true })
)
