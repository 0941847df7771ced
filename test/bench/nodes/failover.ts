/**
 * A node that reports when it first follows a leader, and that writes as soon as it becomes the leader.
 *
 *     node failover.ts <id> <directory> <port,port,port>
 *
 * It prints one JSON line for the first leader, and one per election that it wins, with the Unix time in milliseconds
 * at which the write was acknowledged.
 */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Console, Effect, Stream } from "effect"
import { Raft } from "effect-raft"
import { Counter } from "./Counter.ts"
import * as Member from "./member.ts"

const [nodeArgs] = Member.parseArguments()

const program = Effect.gen(function*() {
  const service = yield* Counter
  const raft = yield* Raft.Raft
  yield* raft.changes.pipe(
    Stream.filter(({ leader, role }) => role !== "leader" && leader !== undefined),
    Stream.take(1),
    Stream.runForEach(({ leader }) => Console.log(JSON.stringify({ follows: leader }))),
    Effect.forkChild
  )
  yield* Stream.runForEach(raft.changes, ({ role }) =>
    role === "leader"
      ? service.Add({ by: 1 }).pipe(
        Effect.andThen(
          Effect.suspend(() =>
            Console.log(JSON.stringify({ acknowledged: performance.timeOrigin + performance.now() }))
          )
        ),
        // The node lost its leadership too soon. The next leader reports instead.
        Effect.ignore
      )
      : Effect.void)
})

NodeRuntime.runMain(Effect.provide(program, Member.layer(nodeArgs, Counter.layer)))
