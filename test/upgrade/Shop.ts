/** Runs `ShopLoad.ts` as a member without `RaftNode`, in the same files. It runs on 0.5.0 and later. */
import * as Sql from "@effect-raft/sql"
import { FileStorage } from "@effect-raft/storage"
import { TcpTransport } from "@effect-raft/transport"
import { Effect, Layer } from "effect"
import { Locks, Raft, RaftConfig, Replicated } from "effect-raft"
import { join } from "node:path"
import { address, config, Orders, runMain, settings, writeForever } from "./ShopLoad.ts"

const { directory, id, members } = settings

const member = Replicated.node(
  [Orders.layer, Locks.layer, Sql.service({ file: join(directory, "app.db") })],
  { id, bootstrap: { members } }
).pipe(
  Layer.provide([FileStorage.layer({ directory: join(directory, "raft") }), TcpTransport.layer({ listen: address! })]),
  Layer.provide(RaftConfig.layer(config))
)

runMain(Effect.provide(Effect.andThen(Raft.ready, writeForever()), member))
