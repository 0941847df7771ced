import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as DrizzlePromise from "@effect-raft/sql/DrizzlePromise"
import * as SqlQueue from "@effect-raft/sql/SqlQueue"
import { assert, describe, it } from "@effect/vitest"
import { Cron, Effect, Layer, ManagedRuntime, Schema, Stream } from "effect"
import { Outbox, QueueWorker, ReplicatedCron } from "effect-raft"
import { PersistedQueue } from "effect/persistence"
import type { SqlClient } from "effect/sql"
import { setTimeout } from "node:timers/promises"

type Execute = () => Promise<unknown> | Effect.Effect<unknown, never, SqlClient.SqlClient>

const queue = PersistedQueue.make({ name: "jobs", schema: Schema.Int })
const node = Layer.provideMerge(SqlQueue.layer(), RaftNode.layerMemory([Sql.service()]))
const twoJobs = Layer.effectDiscard(Effect.flatMap(queue, ({ offer }) => Effect.all([offer(1), offer(2)])))
const next = Stream.concat(Stream.make(1), Stream.never)

const applications = {
  "a queue's job": (execute: Execute) =>
    QueueWorker.make({ queue, execute }).pipe(Layer.provide(twoJobs), Layer.provideMerge(node), Layer.orDie),
  "a cron job": (execute: Execute) =>
    ReplicatedCron.make({ name: "job", cron: Cron.parseUnsafe("* * * * * *"), execute })
      .pipe(Layer.provideMerge(node), Layer.orDie),
  "an outbox's item": (execute: Execute) =>
    Outbox.make({ name: "job", next, execute, done: () => Effect.void }).pipe(Layer.provideMerge(node), Layer.orDie)
}

it.each(["runFork", "runPromiseExit"] as const)("finishes the job of a `take` loop in %s", async (run) => {
  const started = Promise.withResolvers<void>()
  const results: Array<unknown> = []
  const runtime = RaftNode.runtime(run, Layer.provideMerge(twoJobs, node))
  const handle = Effect.promise(async () => {
    started.resolve()
    await runtime.runPromise(Effect.sleep(50))
    results.push(await (await runtime.runPromise(DrizzlePromise.make())).values("SELECT 1"))
  })
  runtime[run](Effect.flatMap(queue, ({ take }) => Effect.forever(take(() => handle))))
  await started.promise
  await runtime.dispose()
  assert.deepStrictEqual(results, [[[1]]])
})

describe.each(Object.entries(applications))("%s", (kind, application) => {
  it.each(["disposal", "reload"])("can call the runtime during a %s, and no other starts", async (event) => {
    const started = Promise.withResolvers<void>()
    const events: Array<unknown> = []
    const execute = async (): Promise<void> => {
      events.push("started")
      started.resolve()
      await runtime.runPromise(Effect.sleep(50))
      await setTimeout(50)
      events.push(await (await runtime.runPromise(DrizzlePromise.make())).values("SELECT 1"))
    }
    const runtime = RaftNode.runtime(kind + event, application(execute))
    await Promise.all([runtime.context(), started.promise])
    if (event === "reload") await RaftNode.runtime(kind + event, Layer.empty).context()
    await runtime.dispose()
    assert.deepStrictEqual(events, ["started", [[1]]])
  })

  it("can use its own database while a plain ManagedRuntime is disposed", async () => {
    const started = Promise.withResolvers<void>()
    const results: Array<unknown> = []
    const run = async (db: DrizzlePromise.Database) => {
      started.resolve()
      await setTimeout(50)
      results.push(await db.transaction((tx) => tx.values("SELECT 1")))
    }
    const runtime = ManagedRuntime.make(
      application(() => Effect.flatMap(DrizzlePromise.make(), (db) => Effect.promise(() => run(db))))
    )
    await Promise.all([runtime.context(), started.promise])
    await runtime.dispose()
    assert.deepStrictEqual(results, [[[1]]])
  })
})
