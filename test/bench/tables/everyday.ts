/** What a cluster costs when it is far from its limit: per request at a fixed rate, while idle, and to start. */
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import * as ProcessTree from "../../fixtures/ProcessTree.ts"
import * as Bursts from "../Bursts.ts"
import * as Cluster from "../Cluster.ts"
import * as CpuTime from "../CpuTime.ts"
import type { Load } from "../nodes/Load.ts"
import * as Program from "../Program.ts"
import * as SqlCheck from "../SqlCheck.ts"
import { ours, spread } from "../Statistics.ts"
import type { Measured, Options, Table } from "../Table.ts"

const workloads = ["orders", "80%-queries", "typed-commands"]

const warmUpCalls = ({ isQuick }: Options): number => isQuick ? 100 : 4500

const idleSeconds = ({ isQuick }: Options): number => isQuick ? 3 : 15

/** V8 keeps the heap that a load has grown for up to two minutes. A quick run does not wait for its release. */
const releaseSeconds = 130

const plan = (options: Options): Bursts.Plan => ({
  warmUps: workloads.map((work) => ({ work, callers: 1, calls: warmUpCalls(options) })),
  stages: workloads.flatMap((work) => [20, 100].map((rate) => ({ work, callers: 1, rate }))),
  bursts: options.isQuick ? 1 : Bursts.perResult,
  length: 1500,
  figures: (totals) =>
    totals.flatMap(({ cpuTime, p50, rate, work }) => {
      const what = `${work.replace("-", " ")} at ${rate} per second`
      return [{ what, unit: "CPU ms", value: cpuTime / 1000 }, { what, unit: "p50 ms", value: p50 / 1000 }]
    })
})

/** Runs a burst on all members. They take turns at a fixed rate, as behind a load balancer. */
const requestAll = async (cluster: Cluster.Cluster, line: string): Promise<string> => {
  const [work, pace = "", ...rest] = line.split(" ")
  const rate = pace.endsWith("/s") ? Number.parseFloat(pace) : undefined
  const share = rate === undefined ? line : [work, `${rate / Cluster.ids.length}/s`, ...rest].join(" ")
  const loads = await Promise.all(Cluster.ids.map(async (id, turn): Promise<Load> => {
    if (rate !== undefined) await sleep(1000 * turn / rate)
    return JSON.parse(await cluster.request(id, share))
  }))
  const sum = (name: keyof Load) => loads.reduce((total, load) => total + load[name], 0)
  const p50 = spread(loads.map((load) => load.p50)).median
  return JSON.stringify({ ...loads[0], all: sum("all"), operations: sum("operations"), p50 })
}

const measureIdle = async ({ processes }: Cluster.Cluster, options: Options): Promise<Measured> => {
  const seconds = idleSeconds(options)
  const [settling, what] = [seconds / 3, "idle cluster"]
  const memoryAfter = async (idle: number) => ({
    what,
    unit: `MiB after ${idle} s`,
    value: await ProcessTree.memory(processes) / 1024 ** 2
  })
  await sleep(1000 * settling)
  const [millis, wakeUps] = [CpuTime.millis(processes), await ProcessTree.wakeUps(processes)]
  await sleep(1000 * seconds)
  const early = [
    { what, unit: "% of a core", value: (CpuTime.millis(processes) - millis) / seconds / 10 },
    { what, unit: "wake-ups a second", value: (await ProcessTree.wakeUps(processes) - wakeUps) / seconds },
    await memoryAfter(settling + seconds)
  ]
  if (options.isQuick) return early
  await sleep(1000 * (releaseSeconds - settling - seconds))
  return [...early, await memoryAfter(releaseSeconds)]
}

const measureRestart = async (cluster: Cluster.Cluster): Promise<Measured> => {
  await cluster.stop("1")
  const [line] = await cluster.startAndAwait(["1"])
  const { loading, starting }: Record<"loading" | "starting", number> = JSON.parse(line?.text ?? "")
  const what = "restart of a member"
  return [
    { what, unit: "ms to load the modules", value: loading },
    { what, unit: "ms from then until ready", value: starting },
    { what, unit: "CPU ms", value: CpuTime.millis([cluster.processOf("1")]) }
  ]
}

const enter: Bursts.Enter = (options, body) =>
  Cluster.use((nodeArgs) => Program.node(join(options.nodes, "everyday.ts"), nodeArgs), async (cluster) => {
    await cluster.startAndAwait(Cluster.ids)
    const subject: Bursts.RunningSubject = {
      request: (line) => requestAll(cluster, line),
      processes: cluster.processes,
      whileIdle: () => measureIdle(cluster, options),
      afterBursts: () => measureRestart(cluster)
    }
    return SqlCheck.after(body, subject, Cluster.ids.map((id) => (line) => cluster.request(id, line)))
  })

export const everyday: Table = {
  name: "everyday",
  title: "Everyday rates, idle cost and start-up",
  conditions: (options) =>
    "Three processes on loopback TCP take turns to start a request, whether or not the last one has finished. Orders and "
    + "transfers are those of the table of replicated SQLite. Of ten requests in the mix, eight are linearizable point "
    + `queries, one is an insert and one a transfer. Each result of a round comes from ${plan(options).bursts} × `
    + `${plan(options).length} ms, after ${warmUpCalls(options).toLocaleString("en-US")} unmeasured requests of each `
    + "workload. CPU time is per request, summed over all members and their workers, and includes their periodic work. "
    + `The cluster is then observed idle for ${idleSeconds(options)} s. `
    + "Its memory is the proportional set size (PSS) of all members and their workers, including mapped files. "
    + "A full run samples it again once V8 has released the heap that the load has grown. "
    + "Each member is checked to have every order.",
  isBundled: true,
  rounds: { full: 3, quick: 1 },
  plan,
  contestants: [{ name: ours, settings: "`RaftNode` with SQL, a typed service and a migrator, all defaults", enter }]
}
