/** The same writes from three locations: the leader's process, a follower's process, and a remote client. */
import { join } from "node:path"
import * as Bursts from "../Bursts.ts"
import * as Cluster from "../Cluster.ts"
import * as Program from "../Program.ts"
import { ours } from "../Statistics.ts"
import type { Measured, Options, Table } from "../Table.ts"

const names = { leader: "on the leader", follower: "on a follower", outside: "from another process" }

const stagesOf = (callers: number) => Object.keys(names).map((work) => ({ work, callers }))

const figures = (totals: ReadonlyArray<Bursts.Total>): Measured => {
  return Object.entries(names).flatMap(([name, location]) =>
    totals.filter(({ work }) => work === name).flatMap(({ callers, p50, perSecond, cpuTime }) => {
      const what = `${location}, ${Bursts.counted(callers, "client")}`
      const first = callers === 1 ? { what, unit: "p50 µs", value: p50 } : { what, unit: "/s", value: perSecond }
      return [first, { what, unit: "CPU µs", value: cpuTime }]
    })
  )
}

const plan = ({ isQuick }: Options): Bursts.Plan => ({
  warmUps: [
    ...stagesOf(256).map((stage) => ({ ...stage, seconds: isQuick ? 1 : 4 })),
    ...stagesOf(1).map((stage) => ({ ...stage, seconds: isQuick ? 3 : 20 }))
  ],
  stages: [...stagesOf(1), ...stagesOf(1024)],
  bursts: isQuick ? 2 : Bursts.perResult,
  length: 400,
  figures
})

/** The workload name selects the location of the clients. */
const enter: Bursts.Enter = ({ nodes }, body) =>
  Cluster.use((nodeArgs) => Program.node(join(nodes, "durable.ts"), [...nodeArgs, "16"]), async (cluster) => {
    const leader = await cluster.startAndAwaitLeader()
    const command = Program.node(join(nodes, "remoteClients.ts"), [cluster.ports])
    return Bursts.callers(command, cluster.processes, (outside) => {
      const request = (line: string, work: string) => {
        const writeLine = line.replace(work, "write")
        if (work === "outside") return outside.request(writeLine, work)
        return cluster.request(work === "leader" ? leader : leader === "1" ? "2" : "1", writeLine)
      }
      return body({ ...outside, request })
    })
  })

export const forwarding: Table = {
  name: "forwarding",
  title: "Writes by client location",
  conditions: (options) =>
    "Three processes on loopback TCP. Clients write 16 B from the leader's process, a follower's process or a fourth "
    + "process, each with one request in flight. "
    + `${Bursts.describe(plan(options))}`,
  rounds: { full: 3, quick: 1 },
  plan,
  contestants: [{ name: ours, settings: "`RaftNode`, all defaults, invariants on", enter }]
}
