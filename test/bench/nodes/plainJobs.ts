/** `jobs.ts` without the outbox, so that it also runs on the packages of a release that has none. */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Effect, Layer } from "effect"
import { Raft } from "effect-raft"
import * as QueuedJobs from "./queuedJobs.ts"

const program = Effect.gen(function*() {
  const raft = yield* Raft.Raft
  yield* QueuedJobs.serve<QueuedJobs.Error>({ plain: yield* QueuedJobs.queue }, (yield* raft.status).role === "leader")
})

program.pipe(
  Effect.provide(Layer.provideMerge(QueuedJobs.layer, RaftNode.layer([Sql.service()], QueuedJobs.options))),
  NodeRuntime.runMain
)
