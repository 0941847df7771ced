/** The example's `node.ts` with `Legacy.ts` added, for a data directory of 0.5.0 or 0.6.0. */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as SqlQueue from "@effect-raft/sql/SqlQueue"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Layer } from "effect"
import { Logging, Raft } from "effect-raft"
import * as Environment from "effect-raft/Environment"
import { HttpRouter } from "effect/http"
import { routes } from "../src/Api.ts"
import { migrate } from "../src/Migrations.ts"
import * as Receipts from "../src/Receipts.ts"
import * as RemoteSql from "../src/RemoteSql.ts"
import * as Server from "../src/Server.ts"
import * as Totals from "../src/Totals.ts"
import * as Legacy from "./Legacy.ts"

const directory = Environment.setting("DATA", Environment.text)

Server.signalsStop.pipe(
  Layer.provide(HttpRouter.serve(Layer.merge(routes, RemoteSql.route), { disableLogger: true })),
  Layer.provide([Server.layer, Receipts.layer, Totals.layer, Legacy.layer]),
  Layer.provide(SqlQueue.layer({ lockExpiration: "10 seconds" })),
  Layer.provide(RaftNode.serve([Sql.service(), ...Legacy.services], { migrate })),
  Layer.provide([RaftNode.layerFiles, RaftNode.layerTcp()]),
  Layer.provide(RaftNode.layerSettings({ directory })),
  Layer.launch,
  Logging.provide(),
  NodeRuntime.runMain({ teardown: Raft.teardown })
)
