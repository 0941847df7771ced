/** Remote clients in a separate process, compared with etcd. */
import { join } from "node:path"
import * as Bursts from "../Bursts.ts"
import * as Cluster from "../Cluster.ts"
import * as Etcd from "../Etcd.ts"
import * as Peers from "../Peers.ts"
import * as Program from "../Program.ts"
import { ours } from "../Statistics.ts"
import type { Options, Table } from "../Table.ts"
import * as WarmUp from "../WarmUp.ts"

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
    bursts: isQuick ? 3 : Bursts.perResult,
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

const enterEtcd: Bursts.Enter = (_, body) =>
  Etcd.use(({ ports, processes }) => {
    const addresses = ports.split(",").map((port) => `127.0.0.1:${port}`).join()
    return Bursts.callers({ program: Peers.programOf("etcd-client"), args: [addresses] }, processes, body)
  })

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
      name: Etcd.name,
      settings: "Debian's server package, all defaults, with the Go client 3.7. A single client calls the leader, and "
        + "several call all members in turn",
      prepare: () => Etcd.prepare("etcd-client"),
      enter: enterEtcd
    }
  ]
}
