/** The cost of `time: "date"`, against the same service in cluster time. */
import { join } from "node:path"
import * as Bursts from "../Bursts.ts"
import * as Cluster from "../Cluster.ts"
import * as Program from "../Program.ts"
import { ours } from "../Statistics.ts"
import type { Options, Table } from "../Table.ts"

const stages = [256, 1].flatMap((callers) => ["commands", "reads"].map((work) => ({ work, callers })))

const plan = ({ isQuick }: Options): Bursts.Plan => ({
  warmUps: stages.map((stage) => ({ ...stage, seconds: isQuick ? 2 : 8 })),
  stages,
  bursts: isQuick ? 4 : Bursts.perResult,
  length: 400,
  figures: (totals) =>
    totals.flatMap(({ callers, cpuTime, perSecond, work }) => {
      const what = `${work}, ${Bursts.counted(callers, "caller")}`
      return [{ what, unit: "/s", value: perSecond }, { what, unit: "CPU µs", value: cpuTime }]
    })
})

const enterWith = (time: "cluster" | "date"): Bursts.Enter => ({ nodes }, body) =>
  Cluster.use((nodeArgs) => Program.node(join(nodes, "dates.ts"), [...nodeArgs, time]), async (cluster) => {
    const leader = await cluster.startAndAwaitLeader()
    const follower = leader === "1" ? "2" : "1"
    const request = (line: string, work: string) => cluster.request(work === "reads" ? follower : leader, line)
    return body({ request, processes: cluster.processes })
  })

export const dates: Table = {
  name: "dates",
  title: "Dates against cluster time",
  conditions: (options) =>
    "Three processes on loopback TCP. Commands come from the leader's process, and linearizable reads from a "
    + `follower's. ${Bursts.describe(plan(options))}`,
  rounds: { full: 3, quick: 1 },
  plan,
  contestants: [
    { name: ours, settings: "`RaftNode`, all defaults, `time: \"date\"`", enter: enterWith("date") },
    { name: "cluster time", settings: "the same, with `time: \"cluster\"`", enter: enterWith("cluster") }
  ]
}
