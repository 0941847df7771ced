/**
 * Clients outside of the cluster, in one process. On order they write 16 bytes, or make linearizable reads.
 *
 *     node outside.ts <port,port,port>
 */
import { TcpTransport } from "@effect-raft/transport"
import { Effect, Layer } from "effect"
import { Replicated } from "effect-raft"
import { commandOf, Ledger } from "./Ledger.ts"
import * as Member from "./member.ts"
import * as Orders from "./Orders.ts"

const [ports = ""] = process.argv.slice(2)

const { members } = Member.addresses({ id: "", ports: ports.split(",").map(Number) })

const client = Replicated.client([Ledger], { members, cluster: Member.cluster }).pipe(
  Layer.provide(TcpTransport.layerClient())
)

const program = Effect.gen(function*() {
  const ledger = yield* Ledger
  yield* Orders.sayReady
  yield* Orders.serve({ write: commandOf(ledger, 16), read: ledger.Total() })
})

await Effect.runPromise(Effect.provide(program, client))
