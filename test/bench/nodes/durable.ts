/**
 * A node whose clients write on order. It says that it is ready once it leads.
 *
 *     node durable.ts <id> <directory> <port,port,port> <command bytes>
 */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Effect } from "effect"
import { commandOf, Ledger } from "./Ledger.ts"
import * as Member from "./member.ts"
import * as Orders from "./Orders.ts"

const [place, [bytes = ""]] = Member.place()

const program = Effect.gen(function*() {
  yield* Effect.forkChild(Effect.andThen(Member.leads, Orders.sayReady))
  yield* Orders.serve({ write: commandOf(yield* Ledger, Number(bytes)) })
})

NodeRuntime.runMain(Effect.provide(program, Member.layer(place, Ledger.layer)))
