/** The workers and the offers of `SqlQueue`, for `jobs.ts` and `plainJobs.ts`. */
import * as SqlQueue from "@effect-raft/sql/SqlQueue"
import { Effect, Layer, Schema } from "effect"
import { QueueWorker } from "effect-raft"
import { PersistedQueue } from "effect/persistence"
import { SqlClient, type SqlError } from "effect/sql"
import * as JobWorkload from "./jobWorkload.ts"
import * as Member from "./member.ts"

const [nodeArgs, own] = Member.parseArguments()
const [concurrency = 0, idleQueues = 0] = own.map(Number)
const workload = JobWorkload.make()

export type Error = SqlError.SqlError | PersistedQueue.PersistedQueueError | Schema.SchemaError

export const serve = workload.serve

export const execute = (job: number) => Effect.sync(() => workload.handle(job))

/** The number of jobs that all processes together run at a time. */
export const slots = nodeArgs.ports.length * concurrency

export const options = { ...Member.optionsOf(nodeArgs), migrate: Layer.build(SqlQueue.layerStore()) }

const queueOf = (name: string) => PersistedQueue.make({ name, schema: Schema.Int })

export const layer = Layer.mergeAll(
  QueueWorker.make({ queue: queueOf("work"), execute, concurrency }),
  ...Array.from({ length: idleQueues }, (_, at) => QueueWorker.make({ queue: queueOf(`idle-${at}`), execute }))
).pipe(Layer.provideMerge(SqlQueue.layer()))

export const queue = Effect.gen(function*() {
  const sql = yield* SqlClient.SqlClient
  const work = yield* queueOf("work")
  const completed = sql<{ count: number }>`SELECT count(*) AS count FROM effect_queue WHERE state = 'completed'`
  return {
    offer: (job) => work.offer(job),
    offerAll: (jobs) => sql.withTransaction(Effect.forEach(jobs, (job) => work.offer(job), { discard: true })),
    wake: Effect.void,
    completed: Effect.map(completed, ([row]) => row?.count ?? 0)
  } satisfies JobWorkload.Queue<Error>
})
