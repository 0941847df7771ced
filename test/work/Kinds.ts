/** Each kind of background work behind one interface, on `RaftNode` with default settings. */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as SqlQueue from "@effect-raft/sql/SqlQueue"
import * as Stores from "@effect-raft/stores"
import * as Overview from "@effect-raft/stores/Overview"
import { Cron, Effect, Layer, Schedule, Schema } from "effect"
import { Outbox, QueueWorker, type Raft, Replicated, ReplicatedCron, type Storage, type Transport } from "effect-raft"
import * as CronOverview from "effect-raft/integration/CronOverview"
import { PersistedQueue } from "effect/persistence"
import { SqlClient } from "effect/sql"

/** Every kind's node provides what its own effects need. */
export type Services =
  | SqlClient.SqlClient
  | PersistedQueue.PersistedQueueFactory
  | Stores.Services
  | ReplicatedCron.ReplicatedCron
  | Items

/** What one process runs. Each job has a name of its own, and gets three attempts, two seconds apart. */
export interface Worker {
  readonly jobs: ReadonlyArray<string>
  readonly execute: (job: string, signal: AbortSignal) => Effect.Effect<unknown, unknown> | Promise<unknown>
  readonly timeout?: number | undefined
  /** The jobs that this version can decode. Default: all. */
  readonly decodes?: ReadonlyArray<string> | undefined
}

export interface Kind {
  readonly node: (
    worker: Worker,
    options: Raft.Options
  ) => Layer.Layer<Raft.Raft, unknown, Storage.Storage | Transport.Transport>
  /** Makes the jobs due within a minute. */
  readonly submit: (jobs: ReadonlyArray<string>) => Effect.Effect<unknown, unknown, Services>
  /** The causes of the work that has used up its attempts and is kept; undefined if it is retried by itself. */
  readonly failures: Effect.Effect<ReadonlyArray<string>, unknown, Services> | undefined
  readonly retry: Effect.Effect<unknown, unknown, Services>
  /** How many processes one job may kill before it is reported. */
  readonly maxDeaths: number
  readonly isQueue?: true
  /** Whether the handler can return a promise. */
  readonly takesPromises?: true
}

const retrySchedule = Schedule.spaced("2 seconds")

const queueOf = (decodes?: ReadonlyArray<string>) =>
  PersistedQueue.make({
    name: "jobs",
    schema: Schema.String.check(Schema.makeFilter((job) => decodes?.includes(job) ?? true)),
    maxAttempts: 3,
    retrySchedule
  })

const workerLayer = ({ decodes, execute, timeout }: Worker) =>
  QueueWorker.make({
    queue: queueOf(decodes),
    concurrency: 8,
    timeout,
    execute: (job, { signal }) => execute(job, signal)
  })

/** The recipe of 0.6.0. */
const takeLoops = ({ decodes, execute, timeout = Infinity }: Worker) =>
  Layer.effectDiscard(Effect.gen(function*() {
    const run = (job: string) =>
      Effect.timeout(execute(job, new AbortController().signal) as Effect.Effect<unknown>, timeout)
    const loop = (yield* queueOf(decodes)).take(run).pipe(Effect.ignoreCause, Effect.forever)
    yield* Effect.replicateEffect(Effect.forkScoped(loop), 8)
  }))

const queue = {
  submit: (jobs: ReadonlyArray<string>) =>
    Effect.flatMap(queueOf(), ({ offer }) => Effect.forEach(jobs, (job) => offer(job))),
  maxDeaths: 3,
  isQueue: true
} as const

const sqlQueue = (workers: typeof takeLoops): Kind => ({
  ...queue,
  node: (worker, options) =>
    workers(worker).pipe(
      Layer.provideMerge(SqlQueue.layer()),
      Layer.provideMerge(RaftNode.layerSimulated([Sql.service()])(options))
    ),
  failures: SqlClient.SqlClient.use((sql) =>
    Effect.map(sql`SELECT last_failure FROM effect_queue WHERE state = 'failed'`.values, (rows) => rows.map(String))
  ),
  retry: SqlClient.SqlClient.use((sql) =>
    sql`UPDATE effect_queue SET state = 'pending', attempts = 0 WHERE state = 'failed'`
  )
})

const storesQueue = (workers: typeof takeLoops, factory: ReturnType<typeof Stores.layerQueues>): Kind => ({
  ...queue,
  node: (worker, options) =>
    workers(worker).pipe(
      Layer.provideMerge(factory),
      Layer.provideMerge(Stores.layerStores()),
      Layer.provideMerge(RaftNode.layerSimulated(Stores.services)(options))
    ),
  failures: Effect.map(Overview.failures, (all) => all.map(({ why }) => why)),
  retry: Effect.flatMap(Overview.failures, Effect.forEach((failure) => Overview.retry(failure)))
})

const failedOccurrences = Effect.map(
  CronOverview.jobs,
  (jobs) => jobs.flatMap(({ failures, name }) => failures.map((failure) => ({ ...failure, name })))
)

const cron: Kind = {
  node: ({ execute, jobs, timeout }, options) => {
    const layers = jobs.map((name) =>
      ReplicatedCron.make({
        name,
        // Simulated time starts at midnight.
        cron: Cron.parseUnsafe("1 0 * * *"),
        retry: Schedule.upTo(retrySchedule, { times: 2 }),
        timeout,
        execute: (_, { signal }) => execute(name, signal)
      })
    )
    return Layer.provideMerge(Layer.mergeAll(Layer.empty, ...layers), RaftNode.layerSimulated([])(options))
  },
  submit: () => Effect.void,
  failures: Effect.map(failedOccurrences, (all) => all.map(({ why }) => why)),
  retry: Effect.flatMap(failedOccurrences, Effect.forEach(({ id, name }) => CronOverview.retry(name, [id]))),
  maxDeaths: 6,
  takesPromises: true
}

const byName = { payload: { name: Schema.String } }

class Items extends Replicated.Service<Items>()("test/Items", {
  state: Schema.Array(Schema.String),
  commands: { Add: Replicated.command(byName), Remove: Replicated.command(byName) },
  queries: { Next: Replicated.query({ ...byName, success: Schema.NullOr(Schema.String) }) }
}) {
  static readonly layer = Items.toLayer([], {
    Add: (items, { name }) => [[...items, name], undefined],
    Remove: (items, { name }) => [items.filter((each) => each !== name), undefined],
    Next: (items, { name }) => items.includes(name) ? name : null
  })
}

/** An outbox keeps its order, so each job has an outbox of its own. */
const outbox: Kind = {
  node: ({ execute, jobs, timeout }, options) => {
    const layers = jobs.map((name) =>
      Outbox.make({
        name,
        next: Replicated.watch(Items, "Next", { name }),
        retry: Schedule.upTo(retrySchedule, { times: 2 }),
        timeout,
        execute: (job, { signal }) => execute(job, signal),
        done: () => Items.use((items) => items.Remove({ name }))
      })
    )
    return Layer.provideMerge(Layer.mergeAll(Layer.empty, ...layers), RaftNode.layerSimulated([Items.layer])(options))
  },
  submit: (jobs) => Items.use((items) => Effect.forEach(jobs, (name) => items.Add({ name }))),
  failures: undefined,
  retry: Effect.void,
  maxDeaths: 10,
  takesPromises: true
}

export const kinds: Readonly<Record<string, Kind>> = {
  "a worker of SqlQueue": { ...sqlQueue(workerLayer), takesPromises: true },
  "a take loop of SqlQueue": sqlQueue(takeLoops),
  "a worker of the stores": { ...storesQueue(workerLayer, PersistedQueue.layer), takesPromises: true },
  "a take loop of the stores": storesQueue(takeLoops, Stores.layerQueues()),
  "a cron job": cron,
  "an outbox": outbox
}
