/** A member with a typed service and SQL, which serves requests over IPC. Its argument is its `Settings`. */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as FileStorage from "@effect-raft/storage/FileStorage"
import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Effect, Layer, Schema } from "effect"
import { Raft, RaftConfig, Replicated, Table } from "effect-raft"
import { SqlClient } from "effect/sql"
import { join } from "node:path"

export interface Settings {
  readonly id: string
  readonly cluster: string
  readonly members: ReadonlyArray<{ readonly id: string; readonly address: string }>
  readonly directory: string
  readonly storage: "FileStorage" | "SqliteStorage"
  readonly config: Partial<RaftConfig.Options>
}

export type Request =
  | { readonly sql: string }
  | { readonly save: number; readonly email: string }
  | { readonly remove: number }
  | { readonly count: true }

const { config, storage, ...settings }: Settings = JSON.parse(process.argv[2]!)

const Users = Table.schema(Schema.Int, Schema.Struct({ email: Schema.String }), { indexes: {} })

class Accounts extends Replicated.Service<Accounts>()("app/Accounts", {
  state: Users,
  commands: {
    Save: Replicated.command({ payload: { id: Schema.Int, email: Schema.String } }),
    Delete: Replicated.command({ payload: { id: Schema.Int } })
  },
  queries: { Count: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly layer = Accounts.toLayer(Table.empty(Users), {
    Save: (users, { email, id }) => [Table.set(users, id, { email }), undefined],
    Delete: (users, { id }) => [Table.remove(users, id), undefined],
    Count: (users) => Table.size(users)
  })
}

const node = RaftNode.serve([Accounts.layer, Sql.service()]).pipe(
  Layer.provide([
    storage === "FileStorage"
      ? FileStorage.layer({ directory: join(settings.directory, "raft"), snapshotsKept: 4 })
      : SqliteStorage.layer({ file: join(settings.directory, "raft.db") }),
    RaftNode.layerTcp()
  ]),
  Layer.provide(RaftNode.layerSettings(settings)),
  Layer.provide(RaftConfig.layer(config))
)

const serve = Effect.gen(function*() {
  const [accounts, sql] = [yield* Accounts, yield* SqlClient.SqlClient]
  const handle = (request: Request): Effect.Effect<unknown, Error> => {
    if ("sql" in request) return sql.unsafe(request.sql)
    if ("save" in request) return accounts.Save({ id: request.save, email: request.email })
    return "remove" in request ? accounts.Delete({ id: request.remove }) : accounts.Count()
  }
  process.on("message", ({ id, request }: { readonly id: number; readonly request: Request }) => {
    Effect.runPromise(handle(request)).then(
      (result) => process.send?.({ id, result }),
      (error) => process.send?.({ id, error: String(error) })
    )
  })
  yield* Raft.ready
  process.send?.({ id: 0 })
  return yield* Effect.never
})

process.on("disconnect", () => process.exit(1))

NodeRuntime.runMain(Effect.provide(serve, node), { teardown: () => process.exit(0) })
