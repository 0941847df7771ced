/** An indexed `Table` beside hashicorp/raft with go-memdb: under load, and across a restart. */
import { Effect } from "effect"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { freePorts } from "../../fixtures/freePorts.ts"
import * as Bursts from "../Bursts.ts"
import * as Cluster from "../Cluster.ts"
import * as CpuTime from "../CpuTime.ts"
import * as Peers from "../Peers.ts"
import * as Program from "../Program.ts"
import { ours } from "../Statistics.ts"
import type { Measured, Options, Table } from "../Table.ts"

/** Each tenant needs more than a page of rows. */
const minRows = 10_000

const rowsOf = ({ flags, isQuick }: Options): number => {
  const rows = Number(flags["rows"])
  if (!Number.isInteger(rows) || rows < minRows) {
    throw new Error(`--rows must be an integer of at least ${minRows}, but is ${flags["rows"]}`)
  }
  return isQuick ? Math.max(minRows, Math.ceil(rows / 10)) : rows
}

const tableArgs = (options: Options) => [String(rowsOf(options)), options.dataSet ?? "structs"]

type Launcher = (options: Options) => Cluster.Launch

const launchOurs: Launcher = (options) => (nodeArgs) =>
  Program.node(join(options.nodes, "table.ts"), [...nodeArgs, ...tableArgs(options)], ["--expose-gc"])

const launchPeer: Launcher = (options) => (nodeArgs) => ({
  program: Peers.programOf("hashicorp-raft"),
  args: [...nodeArgs, "table", ...tableArgs(options)]
})

const own = { name: ours, settings: "a `Table` in a typed service on `RaftNode`; all defaults" }

const peer = {
  name: "hashicorp/raft (Go)",
  settings: "go-memdb 1.3, one transaction per batch, JSON commands and snapshots; otherwise as for durable writes",
  prepare: () => Peers.build("hashicorp-raft")
}

const describeRows = (options: Options): string =>
  `${rowsOf(options).toLocaleString("en-US")} rows of eight fields, with three indexes, of which one is unique`

const checkRows = (response: string, expected: number): void => {
  const { operations } = JSON.parse(response)
  if (operations !== expected) throw new Error(`${expected} rows were acknowledged, but the table has ${operations}`)
}

/** Inserts come last, because they leave the subjects with tables of different sizes. */
const works = {
  update: "updates of two rows",
  page: "pages of 50 rows",
  json: "pages encoded as JSON",
  hit: "pages as JSON responses, cache hits",
  miss: "pages as JSON responses, cache misses",
  mix: "pages during writes",
  insert: "inserts"
}

const plan = ({ dataSet, isQuick }: Options): Bursts.Plan => ({
  warmUps: Object.entries({ update: 3, page: 1, json: 1, miss: 1, hit: 1, insert: 1 })
    .map(([work, seconds]) => ({ work, callers: 16, seconds: isQuick ? seconds / 10 : seconds })),
  stages: Object.keys(works).flatMap((work) =>
    (["json", "hit", "miss", "mix"].includes(work) ? [16] : [16, 256]).map((callers) => ({ work, callers }))
  ),
  bursts: isQuick ? 1 : Bursts.perResult,
  length: isQuick ? 200 : 300,
  isTimedUntilIdle: true,
  figures: (totals) =>
    totals.flatMap(({ callers, cpuTime, perSecond, work }) => {
      const what = `${dataSet}, ${Reflect.get(works, work)}, ${Bursts.counted(callers, "caller")}`
      return [{ what, unit: "calls/s", value: perSecond }, { what, unit: "CPU µs", value: cpuTime }]
    })
})

const enter = (launcher: Launcher): Bursts.Enter => (options, body) =>
  Cluster.enter(launcher(options), async (subject) => {
    let rows = rowsOf(options)
    const request = async (line: string, work: string) => {
      const output = await subject.request(line, work)
      if (work === "insert") rows += JSON.parse(output).all
      return output
    }
    // The followers may still be filling their tables.
    await CpuTime.untilIdle(CpuTime.intervals(subject.processes), Bursts.timeout)
    const result = await body({ ...subject, request })
    checkRows(await subject.request("count rows", "count"), rows)
    return result
  })

export const table: Table = {
  name: "table",
  title: "An indexed table",
  conditions: (options) =>
    `Three processes start with ${describeRows(options)}. Structs have two indexed times as integers. Classes are `
    + "`Schema.Class` rows that have them as `DateTime.Utc`, for which Go uses `time.Time`. Each kind of row has its "
    + "own cluster, which serves all rounds. The callers run in the leader's process. An update moves both rows in "
    + "one index. A page is a linearizable read of a random range of an index. Its caller ignores it, or encodes it "
    + "to bytes with `JSON.stringify` or `json.Marshal`. A JSON response comes from `QueryResponse.json`: its hits read "
    + "up to 100,000 rows, its misses find no row in the cache, and Go uses `json.Marshal` for both. "
    + "Go's callers use every core and effect-raft's use one, so "
    + "compare the CPU time of pages too. In pages during writes, every tenth call is an update. "
    + `${Bursts.describe(plan(options))}`,
  dataSets: ["structs", "classes"],
  rounds: { full: 3, quick: 1 },
  flags: { rows: "100000" },
  plan,
  contestants: [{ ...own, enter: enter(launchOurs) }, { ...peer, enter: enter(launchPeer) }]
}

/** The time limit of filling or restoring a table, in milliseconds. */
const startTimeout = 1_200_000

/** Fills a sole node, and returns the command that restarts it. */
const fill = async (launch: Cluster.Launch): Promise<Program.Command> => {
  const directory = mkdtempSync(join(tmpdir(), "effect-raft-bench-"))
  process.once("exit", () => rmSync(directory, { recursive: true, force: true }))
  const command = launch(["1", directory, (await Effect.runPromise(freePorts(1))).join()])
  await Program.line(command, startTimeout)
  return command
}

const restart = (launcher: Launcher) => {
  // All rounds of one checkout restart the same node.
  const filled = new Map<string, Program.Command>()
  return async (options: Options): Promise<Measured> => {
    const command = filled.get(options.nodes) ?? await fill(launcher(options))
    filled.set(options.nodes, command)
    const start = performance.now()
    return Program.use(command, startTimeout, async ({ pid, request }) => {
      const [millis, cpuMillis] = [performance.now() - start, CpuTime.millis([pid])]
      checkRows(await request("count rows"), rowsOf(options))
      return [
        { what: "restart", unit: "s", value: millis / 1000 },
        { what: "restart", unit: "CPU s", value: cpuMillis / 1000 },
        { what: "heap", unit: "MiB", value: JSON.parse(await request("count heap")).operations / 2 ** 20 }
      ]
    })
  }
}

export const tableRestart: Table = {
  name: "table-restart",
  title: "Restart and heap of an indexed table",
  conditions: (options) =>
    `A sole node has a snapshot of ${describeRows(options)}. A restart lasts from the start of the process until it `
    + "serves reads. The heap is then measured after a garbage collection.",
  rounds: { full: 3, quick: 1 },
  isBundled: true,
  flags: { rows: "1000000" },
  contestants: [{ ...own, measure: restart(launchOurs), runsBeside: true }, { ...peer, measure: restart(launchPeer) }]
}
