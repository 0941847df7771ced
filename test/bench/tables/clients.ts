/** Remote clients in a separate process, compared with etcd. */
import { spawnSync } from "node:child_process"
import { join } from "node:path"
import * as Bursts from "../Bursts.ts"
import * as Cluster from "../Cluster.ts"
import * as Peers from "../Peers.ts"
import * as Program from "../Program.ts"
import { untilListening } from "../Readiness.ts"
import { ours } from "../Statistics.ts"
import type { Options, Table } from "../Table.ts"
import * as WarmUp from "../WarmUp.ts"

const etcd = "etcd"

const plan = ({ flags, isQuick }: Options): Bursts.Plan => {
  const clients = Number(flags["clients"])
  const stages = ["write", "read"].map((work) => ({ work, callers: clients }))
  const loneRead = { work: "read", callers: 1 }
  return {
    warmUps: [
      ...stages.toReversed().map((stage) => ({ ...stage, seconds: isQuick ? 3 : 10 })),
      { ...loneRead, ...WarmUp.ofOneCaller(isQuick) },
      // The first subject has been idle meanwhile, and V8 may have shrunk its heap.
      { work: "write", callers: clients, seconds: isQuick ? 0 : 2 }
    ],
    stages: clients === 1 ? stages : [...stages, loneRead],
    bursts: isQuick ? 3 : 10,
    length: 500,
    figures: (totals) =>
      totals.flatMap(({ callers, p50, perSecond, cpuTime, work }) => {
        const what = `${work === "write" ? "writes" : "linearizable reads"}, ${Bursts.counted(callers, "client")}`
        return [
          { what, unit: "/s", value: perSecond },
          { what, unit: "CPU µs", value: cpuTime },
          { what, unit: "p50 µs", value: p50 }
        ]
      })
  }
}

const enterOurs: Bursts.Enter = ({ nodes }, body) =>
  Cluster.enter(
    (nodeArgs) => Program.node(join(nodes, "durable.ts"), [...nodeArgs, "16"]),
    ({ processes }, { ports }) =>
      Bursts.callers(Program.node(join(nodes, "remoteClients.ts"), [ports]), processes, body)
  )

/** Starts an etcd member. Its peer port is 1,000 above its client port, or below it if that is out of range. */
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
    ["--initial-cluster", all.map((port, i) => `n${i + 1}=${peerOf(port)}`).join(",")],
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

/** Returns the reason if etcd must be skipped. */
const prepareEtcd = async (): Promise<string | undefined> =>
  spawnSync(etcd, ["--version"]).error === undefined ? Peers.build("etcd-client") : "`etcd` is not installed"

export const clients: Table = {
  name: "clients",
  title: "Remote clients",
  conditions: (options) =>
    "Three nodes on loopback, and clients in a fourth process, each with one request in flight. Writes are 16 B and "
    + `fsynced by a quorum. On both sides, the leader confirms a read with a quorum. ${Bursts.describe(plan(options))}`,
  rounds: { full: 3, quick: 1 },
  flags: { clients: "256" },
  plan,
  contestants: [
    { name: ours, settings: "`Replicated.client` and `RaftNode`, all defaults", enter: enterOurs },
    {
      name: etcd,
      settings: "Debian's server package, all defaults, with the Go client 3.7. A single client calls the leader, and "
        + "several call all members in turn",
      prepare: prepareEtcd,
      enter: enterEtcd
    }
  ]
}
