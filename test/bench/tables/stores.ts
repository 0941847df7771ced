/** Effect Cluster and its workflows on the Raft stores, compared with PostgreSQL. */
import { Effect } from "effect"
import { join } from "node:path"
import { freePorts } from "../../fixtures/freePorts.ts"
import * as Bursts from "../Bursts.ts"
import * as Cluster from "../Cluster.ts"
import * as Postgres from "../Postgres.ts"
import * as Program from "../Program.ts"
import { ours } from "../Statistics.ts"
import type { Options, Table } from "../Table.ts"

const postgres = "PostgreSQL"

const plan = ({ isQuick }: Options): Bursts.Plan => ({
  warmUps: [
    { work: "request", callers: 64, calls: isQuick ? 4000 : 10_000 },
    { work: "workflow", callers: 16, calls: isQuick ? 400 : 1000 },
    { work: "request", callers: 1, ...isQuick ? { seconds: 3 } : { calls: 5000 } }
  ],
  stages: [{ work: "request", callers: 1 }, { work: "workflow", callers: 1 }, { work: "request", callers: 64 }],
  bursts: isQuick ? 2 : Bursts.perResult,
  length: 800,
  figures: (totals) =>
    totals.flatMap(({ callers, p50, perSecond, cpuTime, work }) => {
      const who = callers === 1 ? "1 caller" : `${callers} callers`
      const what = `${work === "request" ? "request" : "two-step workflow"}, ${who}`
      return [
        callers === 1 ? { what, unit: "p50 ms", value: p50 / 1000 } : { what, unit: "per second", value: perSecond },
        { what, unit: "CPU ms", value: cpuTime / 1000 }
      ]
    })
})

/** Starts three runners and the load generator. `url` holds the database URL, if any, and `others` its processes. */
const enter = (url: ReadonlyArray<string>, others: ReadonlyArray<number>): Bursts.Enter => async ({ nodes }, body) => {
  const runners = await Effect.runPromise(freePorts(3))
  const launch: Cluster.Launch = (nodeArgs) =>
    Program.node(join(nodes, "runner.ts"), [...nodeArgs, String(runners[Number(nodeArgs[0]) - 1]), ...url])
  return Cluster.use(launch, (cluster) => {
    cluster.startAll()
    const caller = Program.node(join(nodes, "caller.ts"), [cluster.ports, ...url])
    return Bursts.callers(caller, [...cluster.processes, ...others], body)
  })
}

export const stores: Table = {
  name: "stores",
  title: "Effect Cluster without a database",
  conditions: (options) =>
    "Three runners, with the caller in a fourth process. A request goes to an entity and has a primary key, so the request "
    + "and its reply are stored. A workflow also stores two activities. The stores are replicated on the disks of the three "
    + `runners; PostgreSQL has one copy. ${Bursts.describe(plan(options))}`,
  rounds: { full: 3, quick: 1 },
  plan,
  contestants: [
    {
      name: ours,
      settings: "`Stores.services` on `RaftNode`, all defaults",
      enter: enter([], [])
    },
    {
      name: postgres,
      settings: "Debian's server package and `@effect/sql-pg`, all defaults",
      prepare: () => Promise.resolve(Postgres.unavailableReason()),
      enter: (options, body) => Postgres.use(0, (url, servers) => enter([url], servers)(options, body))
    }
  ]
}
