/** `SqlQueue` with `QueueWorker` and an outbox on three nodes, with and without idle queues, compared with pg-boss. */
import { join } from "node:path"
import { manifestOf } from "../../../scripts/packaging/packages.ts"
import * as Bursts from "../Bursts.ts"
import * as JobBursts from "../JobBursts.ts"
import { backlogPerMillisecond, groupedPrefix, groups, kindOf, pause } from "../nodes/jobWorkload.ts"
import * as Postgres from "../Postgres.ts"
import * as Program from "../Program.ts"
import { ours } from "../Statistics.ts"
import type { Measured, Options, Subject, Table } from "../Table.ts"

const figuresOf = ({ callers, cpuTime, p50, p99, perSecond, work }: Bursts.Total): Measured => {
  if (work.endsWith("-to-start")) {
    const what = work.replaceAll("-", " ")
    return [{ what, unit: "median ms", value: p50 / 1000 }, { what, unit: "p99 ms", value: p99 / 1000 }]
  }
  const jobs = work.startsWith(groupedPrefix) ? "grouped jobs" : "jobs"
  const what = kindOf(work) === "backlog" ? `${jobs} of a backlog` : `${jobs} from ${Bursts.counted(callers, "caller")}`
  return [{ what, unit: "per second", value: perSecond }, { what, unit: "CPU µs", value: cpuTime }]
}

/**
 * `--jobs grouped` and `--jobs plain` measure only those. `--beside` a release without `Outbox.schema` needs `plain`.
 */
const selected = <S extends Bursts.Stage>({ flags }: Pick<Options, "flags">, stages: ReadonlyArray<S>) =>
  stages.filter(({ work }) => flags["jobs"] !== (work.startsWith(groupedPrefix) ? "plain" : "grouped"))

const plan = ({ flags, isQuick }: Options): Bursts.Plan => ({
  warmUps: selected({ flags }, [
    { work: `${groupedPrefix}stream`, callers: 64, seconds: isQuick ? 2 : 10 },
    { work: `${groupedPrefix}backlog`, callers: 1, seconds: isQuick ? 1 : 3 },
    { work: "stream", callers: 64, seconds: isQuick ? 1 : 10 },
    { work: "stream", callers: 1, seconds: isQuick ? 0.5 : 5 }
  ]),
  stages: selected({ flags }, [
    ...[1, 16, 64].map((callers) => ({ work: "stream", callers })),
    ...["backlog", "commit-to-start", "offer-to-start"].map((work) => ({ work, callers: 1 })),
    { work: `${groupedPrefix}stream`, callers: 64 },
    { work: `${groupedPrefix}backlog`, callers: 1 }
  ]),
  bursts: isQuick ? 2 : Bursts.perResult,
  length: isQuick ? 500 : 1000,
  figures: (totals) => totals.flatMap(figuresOf)
})

/** Each process holds at most `batch` times `workers` jobs at a time, in every subject. */
const flags = { batch: "100", workers: "1", jobs: "all" }

const sqlQueue = (name: string, idleQueues: number, settings: string): Subject => ({
  name,
  settings,
  enter: ({ flags: { batch, jobs, workers }, nodes }, body) => {
    const own = [Number(batch) * Number(workers), idleQueues].map(String)
    const program = join(nodes, jobs === "plain" ? "plainJobs.ts" : "jobs.ts")
    return JobBursts.enter((nodeArgs) => Program.node(program, [...nodeArgs, ...own]), [], body)
  }
})

const pgBossVersion = manifestOf(join(import.meta.dirname, "../../../node_modules/pg-boss")).version

const pgBoss = (name: string, mode: "notify" | "poll", settings: string): Subject => ({
  name,
  settings,
  prepare: () => Promise.resolve(Postgres.unavailableReason()),
  enter: ({ flags: { batch = "", workers = "" }, nodes }, body) =>
    Postgres.use(1, (url, servers) =>
      JobBursts.enter(
        ([id = ""]) => Program.node(join(nodes, "jobsPgBoss.ts"), [id, url, mode, batch, workers]),
        servers,
        body
      ))
})

const conditions = (options: Options): string => {
  const [{ bursts, length, warmUps }, { batch, workers }] = [plan(options), options.flags]
  const backlog = (backlogPerMillisecond * length).toLocaleString("en-US")
  return "Three processes run jobs with an empty handler, and one of them also offers the jobs; in effect-raft, that is "
    + `the leader. In each process, \`QueueWorker\` has a \`concurrency\` of ${Number(batch) * Number(workers)}, and `
    + `pg-boss has ${
      Bursts.counted(Number(workers), "worker")
    } with a \`batchSize\` of ${batch}. effect-raft records the `
    + "jobs that succeed together in one write, and pg-boss each batch. A caller commits one job at a time, and the rate counts from "
    + `the first offer to the last start. A backlog is ${backlog} jobs in one transaction, and its rate counts from the `
    + "commit. When the offers end, polling workers are woken, so that no rate includes the wait for a last poll. For the "
    + `latencies, one caller pauses ${pause} ms after each job. A commit is timed when its offer returns, and a job `
    + "that has started by then counts as 0 ms. All subjects are started together and measured in turn. Each result of a round comes from "
    + `${bursts} bursts of ${length} ms or ${bursts} backlogs, after a warm-up of `
    + `${
      warmUps.reduce((sum, { seconds = 0 }) => sum + seconds, 0)
    } s. CPU time is per job, includes its offer, and is `
    + "summed over all of a subject's processes. Every job is checked to have started once, and to be stored as completed. "
    + `Grouped jobs belong to ${
      groups.toLocaleString("en-US")
    } groups, each of which runs one job at a time. effect-raft adds them `
    + `to an outbox in a command, and runs them in order with a \`concurrency\` of ${
      3 * Number(batch) * Number(workers)
    } for the cluster. `
    + "pg-boss has a `groupConcurrency` of 1, which does not promise an order."
}

export const jobs: Table = {
  name: "jobs",
  title: "Job queues",
  conditions,
  rounds: { full: 3, quick: 1 },
  flags,
  plan,
  contestants: [
    sqlQueue(
      ours,
      0,
      "`SqlQueue` and `QueueWorker`, or `Outbox.layer` for grouped jobs, on `RaftNode`, all other settings at their defaults"
    ),
    sqlQueue(`${ours} with 50 idle queues`, 50, "each process also has a `QueueWorker` for each of 50 empty queues"),
    pgBoss(
      "pg-boss with NOTIFY",
      "notify",
      `version ${pgBossVersion} on Debian's PostgreSQL, where a commit waits for the fsync of one `
        + "synchronous standby. It uses the options that its documentation gives for throughput and for low latency: "
        + "batches, `burstWhenBatchFull`, `insert` for a backlog, `useListenNotify` and `notify`. Each pool may open 64 "
        + "connections"
    ),
    pgBoss(
      "pg-boss with polling",
      "poll",
      "the same without NOTIFY, which serializes PostgreSQL's commits. It polls at the shortest interval, 0.5 s"
    )
  ]
}
