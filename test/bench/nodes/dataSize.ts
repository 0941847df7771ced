/**
 * A node of a restored SQL database, or one that waits to be added. It signals readiness after its first query.
 *
 *     node dataSize.ts <id> <directory> <port,port,port,port>
 */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Effect } from "effect"
import { SqlClient } from "effect/sql"
import * as BurstRunner from "./BurstRunner.ts"
import * as Member from "./member.ts"

const [nodeArgs] = Member.parseArguments()
const { listen } = Member.addresses(nodeArgs)
const node = RaftNode.layer([Sql.service()], { ...Member.optionsOf(nodeArgs), members: undefined, listen })

const program = Effect.gen(function*() {
  const sql = yield* SqlClient.SqlClient
  yield* sql`SELECT id FROM orders LIMIT 1`
  yield* BurstRunner.signalReady
  yield* BurstRunner.serve({}, (query) => Effect.map(sql.unsafe(query).values, ([row]) => Number(row?.[0])))
})

NodeRuntime.runMain(Effect.provide(program, node))
