/** A SQL database on three nodes, beside PostgreSQL and a file of SQLite. */
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import * as Bursts from "../Bursts.ts"
import * as Cluster from "../Cluster.ts"
import { type Goal, ours } from "../Figures.ts"
import * as Postgres from "../Postgres.ts"
import * as Program from "../Program.ts"
import type { Measured, Options, Table } from "../Table.ts"

const postgres = "PostgreSQL"

const works = ["inserts", "transactions"]

const plan = ({ isQuick }: Options): Bursts.Plan => ({
  // A lone caller runs other code, because it waits for threads that sleep.
  warmUps: works.flatMap((work) => [
    { work, callers: 64, calls: isQuick ? 5000 : 15_000 },
    { work, callers: 1, seconds: isQuick ? 2 : 10 }
  ]),
  stages: works.flatMap((work) => [1, 16, 64].map((callers) => ({ work, callers }))),
  turns: isQuick ? 2 : 6,
  length: 500,
  figures: (totals) =>
    totals.flatMap(({ callers, perSecond, processor, work }) => {
      const what = `${work}, ${Bursts.counted(callers, "caller")}`
      return [{ what, unit: "per second", value: perSecond }, { what, unit: "processor µs", value: processor }]
    })
})

const enterOurs: Bursts.Enter = ({ nodes }, body) =>
  Cluster.enter((place) => Program.node(join(nodes, "sql.ts"), place), body)

const enterPostgres: Bursts.Enter = ({ nodes }, body) =>
  Postgres.use((url, server) => Bursts.callers(Program.node(join(nodes, "sqlPostgres.ts"), [url]), [server], body))

const measureFile = async ({ isQuick, nodes }: Options): Promise<Measured> => {
  const directory = mkdtempSync(join(tmpdir(), "effect-raft-bench-"))
  try {
    const command = Program.node(join(nodes, "sqlFile.ts"), [directory, isQuick ? "1000" : "3000"])
    return (await Program.lines(command, 4, Bursts.patience)).map((line): Measured[number] => JSON.parse(line))
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}

/** What the prototype has reached, of what PostgreSQL did in the same round. */
const goals: ReadonlyArray<Goal> = [
  { what: "inserts, 1 caller", must: 0.18, aim: 0.3 },
  { what: "inserts, 16 callers", must: 0.6, aim: 1 },
  { what: "inserts, 64 callers", must: 1.2, aim: 1.5 },
  { what: "transactions, 1 caller", must: 0.28, aim: 0.4 },
  { what: "transactions, 16 callers", must: 1, aim: 1.2 },
  { what: "transactions, 64 callers", must: 1.4, aim: 1.6 }
].map((goal) => ({ ...goal, unit: "per second", against: postgres }))

export const sql: Table = {
  name: "sql",
  title: "A SQL database on every node",
  conditions: (options) =>
    "Three processes on loopback TCP, and the callers in that of the leader. A transaction reads a row and changes "
    + "two, of 1,000. Ours are serializable, and on the disks of a majority before they count. PostgreSQL has one copy, "
    + `and its transactions are READ COMMITTED. ${Bursts.describe(plan(options))}`,
  rounds: { full: 3, quick: 1 },
  plan,
  goals,
  contestants: [
    {
      name: ours,
      settings: "`Sql.layer`, `FileStorage` and `TcpTransport`, all defaults",
      enter: enterOurs
    },
    {
      name: postgres,
      settings: "the server of Debian and `@effect/sql-pg`, all defaults, 64 connections",
      prepare: () => Promise.resolve(Postgres.absence()),
      enter: enterPostgres
    },
    {
      name: "a file of SQLite",
      settings: "`node:sqlite` without Effect, `synchronous = FULL`: one copy, one caller, after the others",
      measure: measureFile
    }
  ]
}
