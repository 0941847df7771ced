/**
 * Clients in a process of their own, beside etcd.
 */
import { spawnSync } from "node:child_process"
import { join } from "node:path"
import * as Bursts from "../Bursts.ts"
import * as Cluster from "../Cluster.ts"
import { type Goal, ours } from "../Figures.ts"
import { untilListening } from "../Listening.ts"
import * as Peers from "../Peers.ts"
import * as Program from "../Program.ts"
import type { Options, Table } from "../Table.ts"

const etcd = "etcd"

const plan = ({ flags, isQuick }: Options): Bursts.Plan => {
  const stages = ["write", "read"].map((work) => ({ work, callers: Number(flags["clients"]) }))
  return {
    warmUps: stages.toReversed().map((stage) => ({ ...stage, seconds: isQuick ? 3 : 10 })),
    stages,
    turns: isQuick ? 3 : 10,
    length: 500,
    figures: (totals) =>
      totals.flatMap(({ p50, perSecond, processor, work }) => {
        const what = work === "write" ? "writes" : "linearizable reads"
        return [
          { what, unit: "/s", value: perSecond },
          { what, unit: "processor µs", value: processor },
          { what, unit: "p50 µs", value: p50 }
        ]
      })
  }
}

const enterOurs: Bursts.Enter = ({ nodes }, body) =>
  Cluster.enter(
    (place) => Program.node(join(nodes, "durable.ts"), [...place, "16"]),
    ({ processes }, { ports }) => Bursts.callers(Program.node(join(nodes, "outside.ts"), [ports]), processes, body)
  )

/** How etcd starts a member. The port for its peers is 1,000 above that for clients or, if there is none, below. */
const launchEtcd: Cluster.Launch = ([id = "", directory = "", ports = ""]) => {
  const peerOf = (port: string) =>
    `http://127.0.0.1:${Number(port) > 64_000 ? Number(port) - 1000 : Number(port) + 1000}`
  const all = ports.split(",")
  const own = all[Number(id) - 1] ?? ""
  const client = `http://127.0.0.1:${own}`
  const args = [
    ["--name", `n${id}`],
    ["--data-dir", directory],
    ["--listen-client-urls", client],
    ["--advertise-client-urls", client],
    ["--listen-peer-urls", peerOf(own)],
    ["--initial-advertise-peer-urls", peerOf(own)],
    ["--initial-cluster", all.map((port, place) => `n${place + 1}=${peerOf(port)}`).join(",")],
    ["--log-level", "error"]
  ]
  return { program: etcd, args: args.flat() }
}

const enterEtcd: Bursts.Enter = (_, body) =>
  Cluster.use(launchEtcd, async (cluster) => {
    cluster.startAll()
    const ports = cluster.ports.split(",")
    for (const port of ports) await untilListening(Number(port))
    const addresses = ports.map((port) => `127.0.0.1:${port}`).join()
    return Bursts.callers({ program: Peers.programOf("etcd-client"), args: [addresses] }, cluster.processes, body)
  })

/** Says why etcd does not take part, if it cannot. */
const prepareEtcd = async (): Promise<string | undefined> =>
  spawnSync(etcd, ["--version"]).error === undefined ? Peers.build("etcd-client") : "`etcd` is not installed"

const goal = (what: string): Goal => ({ what, unit: "/s", against: etcd, must: 10, aim: 20 })

export const clients: Table = {
  name: "clients",
  title: "Clients in another process",
  conditions: (options) =>
    `Three processes on loopback, and ${
      options.flags["clients"]
    } clients in one more process; each asks again once it has `
    + `its answer. Writes of 16 B are on the disks of a majority before they are answered. ${
      Bursts.describe(plan(options))
    }`,
  rounds: { full: 3, quick: 1 },
  flags: { clients: "256" },
  plan,
  goals: [goal("writes"), goal("linearizable reads")],
  contestants: [
    { name: ours, settings: "`Replicated.client` and `FileStorage`, all defaults", enter: enterOurs },
    {
      name: etcd,
      settings: "the server of Debian, all defaults, and its Go client 3.5",
      prepare: prepareEtcd,
      enter: enterEtcd
    }
  ]
}
