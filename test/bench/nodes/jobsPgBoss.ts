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
await boss.createQueue("work", { notify })

const options = { batchSize: Number(batchSize), burstWhenBatchFull: true, pollingIntervalSeconds: 0.5 }
// Each worker has its own call, because `notifyWorker` needs its ID.
const workers = await Promise.all(Array.from(
  { length: Number(workerCount) },
  () => boss.work<{ job: number }>("work", options, async (jobs) => jobs.forEach(({ data }) => handle(data.job)))
))

const completed = "SELECT count(*) FROM pgboss.job WHERE name = 'work' AND state = 'completed'"

await Effect.runPromise(serve({
  offer: (job) => Effect.promise(() => boss.send("work", { job })),
  offerAll: (jobs) => Effect.promise(() => boss.insert("work", jobs.map((job) => ({ data: { job } })))),
  wake: Effect.sync(() => workers.forEach((worker) => boss.notifyWorker(worker))),
  completed: Effect.promise(async () => Number((await boss.getDb().executeSql(completed)).rows[0].count))
}, id === "1"))
process.exit()
