/**
 * A node with the services and files of the example in 0.5.0, for the packages of that version. It leaves two receipts
 * in the outbox and one in the queue, and serves only `/ready`.
 */
import * as Sql from "@effect-raft/sql"
import { FileStorage } from "@effect-raft/storage"
import * as Stores from "@effect-raft/stores"
import { TcpTransport } from "@effect-raft/transport"
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Effect, Layer, Schema } from "effect"
import { Locks, Raft, Replicated } from "effect-raft"
import * as Environment from "effect-raft/Environment"
import { HttpRouter, HttpServerResponse } from "effect/http"
import { PersistedQueue } from "effect/persistence"
import { SqlClient } from "effect/sql"
import { createServer } from "node:http"
import { join } from "node:path"
import { migrate } from "../src/Migrations.ts"

const node = Layer.unwrap(Effect.map(Environment.setting("DATA", Environment.text), (directory) => {
  const database = Sql.service({ file: join(directory, "app.db") })
  return Raft.layerConfig((options) => Replicated.node([database, Locks.layer, ...Stores.services], options)).pipe(
    Layer.provide([FileStorage.layer({ directory: join(directory, "raft") }), TcpTransport.layerConfig])
  )
}))

const seed = Effect.gen(function*() {
  const sql = yield* SqlClient.SqlClient
  yield* migrate
  yield* sql`INSERT OR IGNORE INTO accounts VALUES (1, 'Ada', 70), (2, 'Grace', 130)`
  yield* sql`INSERT OR IGNORE INTO transfers (id, sender, receiver, amount)
    VALUES ('queued', 1, 2, 10), ('old-1', 1, 2, 10), ('old-2', 1, 2, 10)`
  yield* sql`INSERT OR IGNORE INTO outbox VALUES (1, 'old-1'), (2, 'old-2')`
  const queue = yield* PersistedQueue.make({ name: "receipts", schema: Schema.String })
  yield* queue.offer("queued", { id: "receipt queued" })
})

HttpRouter.serve(HttpRouter.add("GET", "/ready", HttpServerResponse.empty({ status: 200 }))).pipe(
  Layer.provide(NodeHttpServer.layerConfig(createServer, {
    host: Environment.setting("HOST", Environment.text),
    port: Environment.setting("PORT", Environment.port)
  })),
  Layer.provide(Layer.effectDiscard(Effect.andThen(Raft.ready, seed))),
  Layer.provide(Layer.provide(PersistedQueue.layer, Stores.layerStores())),
  Layer.provide(node),
  Layer.launch,
  NodeRuntime.runMain({ teardown: Raft.teardown })
)
