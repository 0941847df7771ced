/**
 * A node with a SQL database and a typed service, which runs bursts on request. When it has run its migrator, it
 * prints how long its modules and its start took, in milliseconds.
 *
 *     node everyday.ts <id> <directory> <port,port,port>
 */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as Drizzle from "@effect-raft/sql/Drizzle"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Console, Effect, Layer } from "effect"
import { SqlClient } from "effect/sql"
import { commandOf, Counter } from "./Counter.ts"
import * as Member from "./member.ts"
import * as Orders from "./sqlOrders.ts"
import * as SqlSchema from "./sqlSchema.ts"
import * as Work from "./sqlWorkload.ts"

const loading = performance.now()
const [nodeArgs] = Member.parseArguments()

const migrate = Effect.gen(function*() {
  const sql = yield* SqlClient.SqlClient
  if ((yield* sql`SELECT 1 FROM sqlite_schema WHERE name = 'items'`).length > 0) return
  for (const statement of SqlSchema.sqlite) yield* sql.unsafe(statement)
})

const node = RaftNode.layer([Sql.service(), Counter.layer], { ...Member.optionsOf(nodeArgs), migrate })

const program = Effect.gen(function*() {
  yield* Console.log(JSON.stringify({ loading, starting: performance.now() - loading }))
  yield* Work.serve(yield* Orders.sqlite, { "typed-commands": Effect.orDie(commandOf(yield* Counter, 16)) })
})

NodeRuntime.runMain(Effect.provide(program, Layer.provideMerge(Drizzle.layer, node)))
