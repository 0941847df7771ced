/**
 * A node with a SQL database. Callers in the leader's process run bursts on request.
 *
 *     node sql.ts <id> <directory> <port,port,port>
 */
import * as Sql from "@effect-raft/sql"
import * as Drizzle from "@effect-raft/sql/Drizzle"
import { FileStorage } from "@effect-raft/storage"
import { TcpTransport } from "@effect-raft/transport"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Effect, Layer } from "effect"
import { join } from "node:path"
import * as Member from "./member.ts"
import * as Orders from "./sqlOrders.ts"
import * as SqlSchema from "./sqlSchema.ts"
import * as Work from "./sqlWorkload.ts"

const [nodeArgs] = Member.parseArguments()
const { listen, members } = Member.addresses(nodeArgs)

const node = Sql.layer({
  id: nodeArgs.id,
  cluster: Member.cluster,
  bootstrap: { members },
  file: join(nodeArgs.directory, "app.db")
}).pipe(
  Layer.provide(FileStorage.layer({ directory: join(nodeArgs.directory, "raft") })),
  Layer.provide(TcpTransport.layer({ listen }))
)

const program = Effect.all([
  Effect.andThen(Member.untilLeader, Work.prepare(SqlSchema.sqlite)),
  Effect.flatMap(Orders.sqlite, Work.serve)
], { concurrency: "unbounded" })

NodeRuntime.runMain(Effect.provide(program, Layer.provideMerge(Drizzle.layer, node)))
