/**
 * A process that runs the jobs of pg-boss. The first one also offers them.
 *
 *     node jobsPgBoss.ts <id> <url> <notify | poll> <batch size> <number of workers>
 */
import { Effect } from "effect"
import { PgBoss } from "pg-boss"
import * as JobWorkload from "./jobWorkload.ts"

const [id, connectionString = "", mode, batchSize, workerCount] = process.argv.slice(2)
const notify = mode === "notify"
const { handle, serve } = JobWorkload.make()

// Connections stay open while the other subjects are measured.
const pool = { connectionString, max: 64, idleTimeoutMillis: 0 }
const boss = new PgBoss({ ...pool, useListenNotify: notify })
boss.on("error", (error) => {
  console.error(error)
  process.exit(1)
})
await boss.start()

const start = async (name: string, isGrouped: boolean): Promise<JobWorkload.Queue<never>> => {
  await boss.createQueue(name, { notify })
  const options = {
    batchSize: Number(batchSize),
    burstWhenBatchFull: true,
    pollingIntervalSeconds: 0.5,
    ...isGrouped && { groupConcurrency: 1 }
  }
  // Each worker has its own call, because `notifyWorker` needs its ID.
  const workers = await Promise.all(Array.from(
    { length: Number(workerCount) },
    () => boss.work<{ job: number }>(name, options, async (jobs) => jobs.forEach(({ data }) => handle(data.job)))
  ))
  const optionsOf = (job: number) => isGrouped ? { group: { id: JobWorkload.groupOf(job) } } : {}
  const completed = "SELECT count(*) FROM pgboss.job WHERE name = $1 AND state = 'completed'"
  return {
    offer: (job) => Effect.promise(() => boss.send(name, { job }, optionsOf(job))),
    offerAll: (jobs) =>
      Effect.promise(() => boss.insert(name, jobs.map((job) => ({ data: { job }, ...optionsOf(job) })))),
    wake: Effect.sync(() => workers.forEach((worker) => boss.notifyWorker(worker))),
    completed: Effect.promise(async () => Number((await boss.getDb().executeSql(completed, [name])).rows[0].count))
  }
}

await Effect.runPromise(serve({ plain: await start("work", false), grouped: await start("grouped", true) }, id === "1"))
process.exit()
