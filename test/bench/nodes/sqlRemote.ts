/**
 * A remote client of the nodes of `sql.ts`, in its own process. It runs bursts of orders on request.
 *
 *     node sqlRemote.ts <port,port,port>
 */
import * as Sql from "@effect-raft/sql"
import * as Drizzle from "@effect-raft/sql/Drizzle"
import { TcpTransport } from "@effect-raft/transport"
import { Effect, Layer } from "effect"
import { Replicated } from "effect-raft"
import * as BurstRunner from "./BurstRunner.ts"
import * as Member from "./member.ts"
import * as Orders from "./sqlOrders.ts"

const [ports = ""] = process.argv.slice(2)

const { members } = Member.addresses({ id: "", ports: ports.split(",").map(Number) })

const client = Drizzle.layer.pipe(
  Layer.provideMerge(Sql.layerClient()),
  Layer.provide(Replicated.client([Sql.Remote], { members, cluster: Member.cluster })),
  Layer.provide(TcpTransport.layerClient())
)

const program = Effect.gen(function*() {
  const orders = yield* Orders.sqlite
  yield* BurstRunner.signalReady
  yield* BurstRunner.serve({ "remote-orders": orders })
})

await Effect.runPromise(Effect.provide(program, client))
