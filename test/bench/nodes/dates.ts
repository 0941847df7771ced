/**
 * A node of a service that stamps its commands and has a pending deadline. It runs the bursts of `Bursts.ts`.
 *
 *     node dates.ts <id> <directory> <port,port,port> date|cluster
 */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Effect, Schema } from "effect"
import { Replicated } from "effect-raft"
import * as BurstRunner from "./BurstRunner.ts"
import * as Member from "./member.ts"

const [nodeArgs, [time]] = Member.parseArguments()

class Stamps extends Replicated.Service<Stamps>()("bench/Stamps", {
  state: Schema.Finite,
  commands: { Stamp: Replicated.command({ success: Schema.Finite }) },
  queries: { Age: Replicated.query({ success: Schema.Finite }) }
}) {
  static readonly layer = Stamps.toLayer(
    0,
    { Stamp: (_last, _payload, _position, now) => [now, now], Age: (last, _payload, _applied, now) => now - last },
    { time: time === "date" ? "date" : "cluster", due: (last) => last + 3_600_000, onDue: (_, now) => now }
  )
}

const program = Effect.gen(function*() {
  const stamps = yield* Stamps
  yield* Effect.forkChild(Effect.andThen(Member.untilLeader, BurstRunner.signalReady))
  yield* BurstRunner.serve({ commands: stamps.Stamp(), reads: stamps.Age() })
})

NodeRuntime.runMain(Effect.provide(program, Member.layer(nodeArgs, [Stamps.layer])))
