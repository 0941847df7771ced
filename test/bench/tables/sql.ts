/** Replicated SQLite on three nodes, compared with PostgreSQL and plain SQLite. */
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import * as Bursts from "../Bursts.ts"
import * as Cluster from "../Cluster.ts"
import * as Postgres from "../Postgres.ts"
import * as Program from "../Program.ts"
import { ours } from "../Statistics.ts"
import type { Measured, Options, Table } from "../Table.ts"

const postgres = "PostgreSQL"

const workloads = ["inserts", "transactions"]

const plan = ({ isQuick }: Options): Bursts.Plan => ({
  // A single caller takes different code paths, because it waits for sleeping threads.
  warmUps: workloads.flatMap((work) => [
    { work, callers: 64, calls: isQuick ? 5000 : 15_000 },
    { work, callers: 1, seconds: isQuick ? 2 : 10 }
  ]),
  stages: workloads.flatMap((work) => [1, 16, 64].map((callers) => ({ work, callers }))),
  bursts: isQuick ? 2 : 6,
  length: 500,
  figures: (totals) =>
    totals.flatMap(({ callers, perSecond, cpuTime, work }) => {
      const what = `${work.replace(/-(?!row)/g, " ")}, ${Bursts.counted(callers, "caller")}`
      return [{ what, unit: "per second", value: perSecond }, { what, unit: "CPU µs", value: cpuTime }]
    })
})

const readStages: ReadonlyArray<Bursts.Stage> = [
  ...["point-queries", "lease-point-queries", "stale-point-queries"].map((work) => ({ work, callers: 1 })),
  ...["point-queries", "100-row-queries", "90%-reads"].map((work) => ({ work, callers: 64 }))
]

const readPlan = (options: Options): Bursts.Plan => ({
  ...plan(options),
  warmUps: readStages.map((stage) => ({ ...stage, seconds: options.isQuick ? 1 : 3 })),
  stages: readStages
})

const enterOurs: Bursts.Enter = ({ nodes }, body) =>
  Cluster.enter((nodeArgs) => Program.node(join(nodes, "sql.ts"), nodeArgs), body)

const enterPostgres: Bursts.Enter = ({ nodes }, body) =>
  Postgres.use((url, server) => Bursts.callers(Program.node(join(nodes, "sqlPostgres.ts"), [url]), [server], body))

const measureFile = async ({ isQuick, nodes }: Options): Promise<Measured> => {
  const directory = mkdtempSync(join(tmpdir(), "effect-raft-bench-"))
  try {
    const command = Program.node(join(nodes, "sqlFile.ts"), [directory, isQuick ? "1000" : "3000"])
    return (await Program.lines(command, 4, Bursts.timeout)).map((line): Measured[number] => JSON.parse(line))
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}

export const sql: Table = {
  name: "sql",
  title: "Replicated SQLite",
  conditions: (options) =>
    "Three processes on loopback TCP, with the callers in the leader's process. A transaction reads one of 1,000 rows and "
    + "updates two. In effect-raft, transactions are serializable and fsynced by a quorum. PostgreSQL has one copy, "
    + `and its transactions are READ COMMITTED. ${Bursts.describe(plan(options))}`,
  rounds: { full: 3, quick: 1 },
  plan,
  contestants: [
    {
      name: ours,
      settings: "`Sql.layer`, `FileStorage` and `TcpTransport`, all defaults",
      enter: enterOurs
    },
    {
      name: postgres,
      settings: "Debian's server package and `@effect/sql-pg`, all defaults, 64 connections",
      prepare: () => Promise.resolve(Postgres.unavailableReason()),
      enter: enterPostgres
    },
    {
      name: "plain SQLite",
      settings: "`node:sqlite` without Effect, `synchronous = FULL`: one copy, one caller, measured after the others",
      measure: measureFile
    }
  ]
}

export const sqlReads: Table = {
  name: "sql-reads",
  title: "SQL queries",
  conditions: (options) =>
    "The same processes as for writes. Queries select by primary key from 1,000 rows, and are linearizable unless the row "
    + "says otherwise. The mix has nine point queries for each update. PostgreSQL is reached over loopback TCP, and has "
    + `one consistency level. ${Bursts.describe(readPlan(options))}`,
  rounds: { full: 3, quick: 1 },
  plan: readPlan,
  contestants: sql.contestants.slice(0, 2)
}
