/**
 * A member with SQL, the stores and cron. The compatibility test also loads this file with the packages of a release.
 */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as SqlQueue from "@effect-raft/sql/SqlQueue"
import * as Stores from "@effect-raft/stores"
import { Cron, Effect, Layer, Schema } from "effect"
import { type Raft, ReplicatedCron } from "effect-raft"
import { PersistedQueue } from "effect/persistence"

const report = ReplicatedCron.make({ name: "report", cron: Cron.parseUnsafe("0 4 * * *"), execute: Effect.void })

export const node = (options: Raft.Options) =>
  Layer.provideMerge(
    Layer.merge(SqlQueue.layer(), report),
    RaftNode.layerSimulated([...Stores.services, Sql.service(), ReplicatedCron.layer])(options)
  )

const mail = PersistedQueue.make({ name: "mail", schema: Schema.String, maxAttempts: 1 })

export const take = Effect.flatMap(mail, (jobs) => jobs.take(Effect.succeed))

export const failJob = Effect.gen(function*() {
  const jobs = yield* mail
  yield* jobs.offer("hello", { id: "mail-1" })
  yield* Effect.flip(jobs.take(() => Effect.fail("no address")))
})
