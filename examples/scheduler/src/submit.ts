/** Submits each argument as a task, and waits until the agents have finished them all. */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Console, Effect, Stream } from "effect"
import { Logging, Raft, Replicated } from "effect-raft"
import * as Client from "./Client.ts"
import { Scheduler } from "./Scheduler.ts"

const submit = Effect.fnUntraced(function*(work: string) {
  const id = yield* Scheduler.use((scheduler) => scheduler.Submit({ work }))
  yield* Stream.runDrain(
    Stream.takeUntil(Replicated.watch(Scheduler, "IsFinished", { id }), (isFinished) => isFinished)
  )
  yield* Console.log(`task ${id} is finished`)
})

Effect.forEach(process.argv.slice(2), submit, { concurrency: "unbounded" }).pipe(
  Effect.provide(Client.layer),
  Logging.provide(),
  NodeRuntime.runMain({ teardown: Raft.teardown })
)
