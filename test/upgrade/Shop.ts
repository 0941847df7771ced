/** Runs `ShopLoad.ts` on `Replicated.node`, or as its remote client. It runs on 0.5.0 and later. */
import * as Sql from "@effect-raft/sql"
import { FileStorage } from "@effect-raft/storage"
import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import { TcpTransport } from "@effect-raft/transport"
import { Effect, Layer } from "effect"
import { Locks, Raft, RaftConfig, Replicated } from "effect-raft"
import { join } from "node:path"
import { address, clientOf, config, Orders, runMain, settings, writeForever } from "./ShopLoad.ts"

const { directory, id, joins, members, storage } = settings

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
    Layer.provide(RaftConfig.layer(config))
  )

runMain(
  address === undefined
    ? Effect.provide(writeForever(), clientOf(members))
    : Effect.provide(Effect.andThen(Raft.ready, writeForever()), member(address))
)
