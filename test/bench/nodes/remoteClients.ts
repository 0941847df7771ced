/**
 * Remote clients in one process. They run bursts of 16-byte writes or linearizable reads.
 *
 *     node remoteClients.ts <port,port,port>
 */
import { TcpTransport } from "@effect-raft/transport"
import { Effect, Layer } from "effect"
import { Replicated } from "effect-raft"
import * as BurstRunner from "./BurstRunner.ts"
import { commandOf, Counter } from "./Counter.ts"
import * as Member from "./member.ts"

const [ports = ""] = process.argv.slice(2)

const { members } = Member.addresses({ id: "", ports: ports.split(",").map(Number) })

const client = Replicated.client([Counter], { members, cluster: Member.cluster }).pipe(
  Layer.provide(TcpTransport.layerClient())
)

const program = Effect.gen(function*() {
  const service = yield* Counter
  yield* BurstRunner.signalReady
  yield* BurstRunner.serve({ write: commandOf(service, 16), read: service.Total() })
})

await Effect.runPromise(Effect.provide(program, client))
