/** A remote client that counts visits until it is stopped. It learns the other members from the node at `APP_NODE`. */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Console, Effect, Layer, Schedule } from "effect"
import { Replicated } from "effect-raft"
import * as Environment from "effect-raft/Environment"
import { Visits } from "./Visits.ts"
import * as WebSocketTransport from "./WebSocketTransport.ts"

const client = Layer.unwrap(Effect.gen(function*() {
  const address = yield* Environment.setting("APP_NODE", Environment.text)
  const secret = yield* Environment.setting("APP_SECRET", Environment.secret)
  return Layer.provide(Replicated.client([Visits], { members: [{ address }] }), WebSocketTransport.layer({ secret }))
}))

const visit = Effect.gen(function*() {
  const visits = yield* Visits
  yield* Console.log(`total ${yield* visits.Add({ amount: 1 })}`)
})

visit.pipe(Effect.repeat(Schedule.spaced("100 millis")), Effect.provide(client), NodeRuntime.runMain)
