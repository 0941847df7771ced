/** File-backed cluster nodes for tests. */
import { FileStorage } from "@effect-raft/storage"
import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import { Context, Effect, Exit, Layer, Scope } from "effect"
import { MemoryNetwork, Raft, RaftConfig } from "effect-raft"
import { SqlClient } from "effect/sql"
import { join } from "node:path"
import { busyMachine } from "../../../test/fixtures/busyMachine.ts"
import { memberLayer } from "./memberLayer.ts"

export const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))

const logs = {
  files: (path: string) => FileStorage.layer({ directory: path }),
  "files with older snapshots": (path: string) => FileStorage.layer({ directory: path, snapshotsKept: 3 }),
  SQLite: (path: string) => SqliteStorage.layer({ file: `${path}.log` })
}

export const start = Effect.fnUntraced(
  function*(
    directory: string,
    network: Layer.Layer<MemoryNetwork.MemoryNetwork>,
    id: string,
    log: keyof typeof logs = "files"
  ) {
    const scope = yield* Scope.make()
    const node = memberLayer({ id, bootstrap: { members }, file: join(directory, `${id}.db`) }).pipe(
      Layer.provide(logs[log](join(directory, id))),
      Layer.provide(MemoryNetwork.layerTransport),
      Layer.provide(network),
      Layer.provide(RaftConfig.layer(busyMachine))
    )
    const services = yield* Scope.provide(Layer.build(Layer.fresh(node)), scope)
    const stop = Scope.close(scope, Exit.void)
    yield* Effect.addFinalizer(() => stop)
    return { id, sql: Context.get(services, SqlClient.SqlClient), raft: Context.get(services, Raft.Raft), stop }
  }
)
