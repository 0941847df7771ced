/** Failover time: how long callers wait after the leader's process is killed or frozen. */
import { Effect } from "effect"
import { RaftConfig } from "effect-raft"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { freePorts } from "../../fixtures/freePorts.ts"
import * as Cluster from "../Cluster.ts"
import { node } from "../Program.ts"
import { ours } from "../Statistics.ts"
import type { Measured, Options, Table } from "../Table.ts"

const source = join(import.meta.dirname, "../nodes/failover.ts")
const bundles = join(import.meta.dirname, "../../../node_modules/.cache/bench")
const program = join(bundles, "failover.mjs")
const { electionTimeout, heartbeatInterval } = RaftConfig.defaults
const ids = ["1", "2", "3"]

/** A node's response: see `nodes/failover.ts`. */
interface Resumed {
  readonly operations: Readonly<Record<string, number>>
  readonly leader: string
}

/** A result: when the first or the last of the two surviving nodes' callers resumed. */
type Row = readonly [what: string, caller: string, of: typeof Math.min]

interface Scenario {
  readonly workload: "service" | "lease" | "sql"
  readonly signal: "SIGKILL" | "SIGSTOP"
  readonly rows: ReadonlyArray<Row>
}

/** A frozen leader closes no connection, so it is replaced after an election timeout. */
const frozen = "next acknowledged write, leader frozen"

const killed: ReadonlyArray<Scenario> = [
  {
    workload: "service",
    signal: "SIGKILL",
    rows: [
      ["next acknowledged write", "write", Math.min],
      ["forwarded write", "write", Math.max],
      ["linearizable read", "read", Math.max],
      ["write of a remote client", "remote", Math.max]
    ]
  },
  {
    workload: "sql",
    signal: "SIGKILL",
    rows: [["SQL transaction on a member", "member", Math.max], ["SQL transaction over HTTP", "http", Math.max]]
  }
]

const scenarios: ReadonlyArray<Scenario> = [
  ...killed,
  { workload: "lease", signal: "SIGKILL", rows: [["next acknowledged write, lease reads in use", "write", Math.min]] },
  { workload: "service", signal: "SIGSTOP", rows: [[frozen, "write", Math.min]] }
]

const faultsOf = ({ isQuick }: Options): number => isQuick ? 3 : 5

const now = () => performance.timeOrigin + performance.now()

const resumed = (cluster: Cluster.Cluster, nodes: ReadonlyArray<string>, since: number) =>
  Promise.all(nodes.map(async (id): Promise<Resumed> => JSON.parse(await cluster.request(id, String(since)))))

const run = async ({ rows, signal, workload }: Scenario, options: Options): Promise<Measured> => {
  const httpPorts = await Effect.runPromise(freePorts(ids.length))
  return Cluster.use((nodeArgs) => node(program, [...nodeArgs, workload, httpPorts.join()]), async (cluster) => {
    const measured: Array<Measured[number]> = []
    cluster.startAll()
    for (let fault = 0; fault < faultsOf(options); fault++) {
      await resumed(cluster, ids, now())
      // A restarted node grants no votes for an election timeout. The jitter varies the time since the last heartbeat.
      await sleep(electionTimeout + Math.random() * heartbeatInterval)
      const [status] = await resumed(cluster, ids, now())
      const leader = ids.find((id) => `n${id}` === status?.leader)
      if (leader === undefined) throw new Error("the cluster has no leader")
      process.kill(cluster.processOf(leader), signal)
      const results = await resumed(cluster, ids.filter((id) => id !== leader), now()).finally(() =>
        cluster.kill(leader)
      )
      for (const [what, caller, of] of rows) {
        measured.push({
          what,
          unit: "ms",
          value: of(...results.map(({ operations }) => operations[caller] ?? Number.NaN))
        })
      }
      cluster.start(leader)
    }
    return measured
  })
}

const measure = async (options: Options): Promise<Measured> => {
  // Every fault restarts a node, and loading its sources would take most of the run.
  const { bundlePrograms } = await import("../../fixtures/bundle.ts")
  await bundlePrograms({ failover: source }, bundles)
  const measured: Array<Measured[number]> = []
  for (const scenario of scenarios) measured.push(...await run(scenario, options))
  return measured
}

export const failover: Table = {
  name: "failover",
  title: "Failover",
  conditions: (options) =>
    `Three processes on loopback TCP with default settings: the election timeout is ${electionTimeout} to `
    + `${2 * electionTimeout} ms. Each caller waits 10 ms between calls. The leader is killed (SIGKILL) or frozen `
    + `(SIGSTOP) ${faultsOf(options)} times per row and round, and rejoins before the next fault. A result is the `
    + `time until a call that began after the fault has succeeded.`,
  rounds: { full: 3, quick: 1 },
  contestants: [{ name: ours, settings: "`RaftNode`, all defaults, invariants on", measure }]
}
