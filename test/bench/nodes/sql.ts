/**
 * A node with a SQL database. Callers in the leader's process run bursts on request.
 *
 *     node sql.ts <id> <directory> <port,port,port> [wide]
 */
import * as Sql from "@effect-raft/sql"
import * as Drizzle from "@effect-raft/sql/Drizzle"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Effect, Layer } from "effect"
import * as Member from "./member.ts"
import * as Orders from "./sqlOrders.ts"
import * as SqlSchema from "./sqlSchema.ts"
import * as Work from "./sqlWorkload.ts"

const [nodeArgs, [schema]] = Member.parseArguments()
const node = Member.layer(nodeArgs, [Sql.service({ allows: ["read", "change"] })])

const program = Effect.all([
  Effect.andThen(Member.untilLeader, Work.prepare(SqlSchema.extend(SqlSchema.sqlite, schema))),
  Effect.flatMap(Orders.sqlite, Work.serve)
], { concurrency: "unbounded" })

NodeRuntime.runMain(Effect.provide(program, Layer.provideMerge(Drizzle.layer, node)))
