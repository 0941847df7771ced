/**
 * The same writes from three places: inside the leader, inside a follower, and from another process.
 */
import { join } from "node:path"
import * as Bursts from "../Bursts.ts"
import * as Cluster from "../Cluster.ts"
import { type Goal, ours } from "../Figures.ts"
import * as Program from "../Program.ts"
import type { Measured, Options, Table } from "../Table.ts"

const names = { leader: "on the leader", follower: "on a follower", outside: "from another process" }

/** How much longer than on the leader a write may take, in microseconds. */
const allowed = { "on a follower": 500, "from another process": 150 }

const stagesOf = (callers: number) => Object.keys(names).map((work) => ({ work, callers }))

const figures = (totals: ReadonlyArray<Bursts.Total>): Measured => {
  const samples = Object.entries(names).flatMap(([name, place]) =>
    totals.filter(({ work }) => work === name).flatMap(({ callers, p50, perSecond, processor }) => {
      const what = `${place}, ${Bursts.counted(callers, "client")}`
      const first = callers === 1 ? { what, unit: "p50 µs", value: p50 } : { what, unit: "/s", value: perSecond }
      return [first, { what, unit: "processor µs", value: processor }]
    })
  )
  const alone = samples[0]?.value ?? Number.NaN
  const limits = Object.entries(allowed).map(([place, more]) => (
    { what: `${place}, 1 client, at most`, unit: "p50 µs", value: alone + more }
  ))
  return [...samples, ...limits]
}

const plan = ({ isQuick }: Options): Bursts.Plan => ({
  warmUps: [
    ...stagesOf(256).map((stage) => ({ ...stage, seconds: isQuick ? 1 : 4 })),
    ...stagesOf(1).map((stage) => ({ ...stage, seconds: isQuick ? 3 : 20 }))
  ],
  stages: [...stagesOf(1), ...stagesOf(1024)],
  turns: isQuick ? 2 : 8,
  length: 400,
  figures
})

/** The kind of work says where the clients are. */
const enter: Bursts.Enter = ({ nodes }, body) =>
  Cluster.use((place) => Program.node(join(nodes, "durable.ts"), [...place, "16"]), async (cluster) => {
    const leader = await cluster.startForOrders()
    const command = Program.node(join(nodes, "outside.ts"), [cluster.ports])
    return Bursts.callers(command, cluster.processes, (outside) => {
      const ask = (line: string, work: string) => {
        const order = line.replace(work, "write")
        if (work === "outside") return outside.ask(order, work)
        return cluster.ask(work === "leader" ? leader : leader === "1" ? "2" : "1", order)
      }
      return body({ ...outside, ask })
    })
  })

const latency = (place: string): Goal => ({
  what: `${place}, 1 client`,
  unit: "p50 µs",
  against: ours,
  reference: { what: `${place}, 1 client, at most`, unit: "p50 µs" },
  must: 1,
  aim: 0.8
})

export const places: Table = {
  name: "places",
  title: "Writes from the leader, a follower and another process",
  conditions: (options) =>
    "Three processes on loopback TCP. Clients write 16 B inside the leader's process, inside that of a follower, and in "
    + "one more process. Each asks again once it has its answer. A write may take 500 µs longer on a follower than on the "
    + `leader, and 150 µs longer from another process. ${Bursts.describe(plan(options))}`,
  rounds: { full: 3, quick: 1 },
  plan,
  goals: [
    latency("on a follower"),
    {
      what: "on a follower, 1024 clients",
      unit: "/s",
      against: ours,
      reference: { what: "on the leader, 1024 clients", unit: "/s" },
      must: 0.8,
      aim: 1
    },
    latency("from another process")
  ],
  contestants: [{ name: ours, settings: "all defaults, invariants on", enter }]
}
