/**
 * Bursts of jobs on three processes that serve `nodes/jobWorkload.ts`. One process offers the jobs, and all run them. A
 * burst ends when its last job has started, and fails unless each job has started exactly once.
 */
import { setTimeout as sleep } from "node:timers/promises"
import { type RunningSubject, timeout } from "./Bursts.ts"
import * as Cluster from "./Cluster.ts"
import { kindOf, type Offer, type Start } from "./nodes/jobWorkload.ts"
import type { Load } from "./nodes/Load.ts"

/** How often the processes are asked for their progress, in milliseconds. */
const pollInterval = 20

/** Matches the starts with the offers. Latencies count from the commit, or in `offer-to-start` from the call. */
export const loadOf = (
  work: string,
  clients: number,
  offers: ReadonlyArray<Offer>,
  starts: ReadonlyArray<Start>
): Load => {
  const startOf = new Map(starts)
  if (starts.length !== offers.length || offers.some(([job]) => !startOf.has(job))) {
    throw new Error(`${offers.length} jobs were offered, but ${startOf.size} jobs started ${starts.length} times`)
  }
  const latencies = offers
    .map(([job, calledAt, committedAt]) => startOf.get(job)! - (work === "offer-to-start" ? calledAt : committedAt))
    .map((latency) => Math.max(0, latency))
    .sort((one, other) => one - other)
  const quantile = (fraction: number) => latencies[Math.ceil(fraction * latencies.length) - 1] ?? Number.NaN
  // A backlog is timed without its transaction. Its first job may start before the producer learns of the commit.
  const origins = offers.map(([job, calledAt, committedAt]) =>
    kindOf(work) === "backlog" ? Math.min(committedAt, startOf.get(job)!) : calledAt
  )
  const first = origins.reduce((least, at) => Math.min(least, at))
  const last = starts.reduce((most, [, at]) => Math.max(most, at), first)
  const [all, seconds] = [offers.length, (last - first) / 1e6]
  return { clients, all, operations: all, seconds, p50: quantile(0.5), p99: quantile(0.99), worst: quantile(1) }
}

/** Repeats `step` until it returns `true`, or the time is up. */
const poll = async (step: () => Promise<boolean>): Promise<void> => {
  const end = performance.now() + timeout
  while (!(await step()) && performance.now() < end) await sleep(pollInterval)
}

/** Waits for `count` starts. Only a latency workload includes the rest of a worker's polling interval. */
const collect = async (cluster: Cluster.Cluster, work: string, count: number): Promise<ReadonlyArray<Start>> => {
  const line = work.endsWith("-to-start") ? "starts" : work.replace(kindOf(work), "wake")
  let starts: ReadonlyArray<Start> = []
  await poll(async () => {
    const responses = await Promise.all(Cluster.ids.map((id) => cluster.request(id, line)))
    starts = starts.concat(responses.flatMap((text): ReadonlyArray<Start> => JSON.parse(text).operations))
    return starts.length >= count
  })
  return starts
}

/**
 * Starts the processes for `body`, and then checks that every job is stored as completed. `servers` are their servers.
 */
export const enter = <A>(
  launch: Cluster.Launch,
  servers: ReadonlyArray<number>,
  body: (subject: RunningSubject) => Promise<A>
): Promise<A> =>
  Cluster.use(launch, async (cluster) => {
    const ready = cluster.nextLines(Cluster.ids.length, timeout)
    cluster.startAll()
    const producer = (await ready).find(({ text }) => JSON.parse(text).isProducer)?.id
    if (producer === undefined) throw new Error("no process offers jobs, because the leader changed during the start")
    let [offered, completed] = [0, 0]
    const request = async (line: string, work: string) => {
      const { hottest, operations: offers }: { hottest?: ReadonlyArray<string>; operations: ReadonlyArray<Offer> } =
        JSON.parse(await cluster.request(producer, line))
      offered += offers.length
      const starts = await collect(cluster, work, offers.length)
      return JSON.stringify({ ...loadOf(work, Number(line.split(" ")[1]), offers, starts), hottest })
    }
    const result = await body({ request, processes: [...cluster.processes, ...servers] })
    await poll(async () => (completed = JSON.parse(await cluster.request(producer, "completed")).operations) >= offered)
    if (completed !== offered) throw new Error(`${offered} jobs were offered, but ${completed} are completed`)
    return result
  })
