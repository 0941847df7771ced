/** The operations whose cost can grow with the size of the SQL database. */
import { Effect } from "effect"
import { execFile } from "node:child_process"
import { renameSync, rmSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { promisify } from "node:util"
import { freePorts } from "../../fixtures/freePorts.ts"
import * as ProcessTree from "../../fixtures/ProcessTree.ts"
import * as Checkout from "../Checkout.ts"
import * as Cluster from "../Cluster.ts"
import * as CpuTime from "../CpuTime.ts"
import * as Program from "../Program.ts"
import { ours } from "../Statistics.ts"
import type { Measured, Options, Table } from "../Table.ts"

const rowsPerMegabyte = 3400

/** The time limit of each step, in milliseconds. */
const timeout = 1_800_000

const megabytesOf = ({ flags, isQuick }: Options): number => {
  const megabytes = Number(flags["megabytes"])
  if (!(megabytes > 0)) throw new Error(`--megabytes must be a positive number, but is ${flags["megabytes"]}`)
  return isQuick ? megabytes / 15 : megabytes
}

const generate = (file: string, rows: number): void => {
  const database = new DatabaseSync(file)
  database.exec(`
    CREATE TABLE orders (id INTEGER PRIMARY KEY, reference TEXT, customer INTEGER, total REAL, note TEXT);
    WITH RECURSIVE ids(id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM ids WHERE id < ${rows})
    INSERT INTO orders SELECT id, hex(randomblob(12)), abs(random() % 100000), id / 100.0, hex(randomblob(100)) FROM ids;
    CREATE UNIQUE INDEX orders_by_reference ON orders (reference);
    CREATE INDEX orders_by_customer ON orders (customer)`)
  database.close()
}

/**
 * Measures an operation and the background work that it causes. The members and the CLI are this process's children.
 */
const costOf = async (what: string, operation: () => Promise<unknown>, { isQuick }: Options): Promise<Measured> => {
  const all = [process.pid]
  const [millis, bytes, start] = [CpuTime.millis(all), await ProcessTree.bytesRead(all), performance.now()]
  await operation()
  const seconds = (performance.now() - start) / 1000
  const quiet = { millis: isQuick ? 500 : 2500, maxBytesPerSecond: 200_000 }
  await ProcessTree.untilQuiet(all, quiet, AbortSignal.timeout(timeout))
  return [
    { what, unit: "s", value: seconds },
    { what, unit: "CPU s", value: (CpuTime.millis(all) - millis) / 1000 },
    { what, unit: "MB read", value: (await ProcessTree.bytesRead(all) - bytes) / 1e6 }
  ]
}

const run = async (cluster: Cluster.Cluster, sparePort: string, options: Options): Promise<Measured> => {
  const at = (name: string) => join(cluster.folder, name)
  const members = cluster.ports.split(",").map((port, index) => `n${index + 1}=127.0.0.1:${port}`).join()
  const cli = (...args: ReadonlyArray<string>) =>
    promisify(execFile)(process.execPath, [Checkout.cliOf(options.nodes), ...args], { timeout })
  const remote = (...args: ReadonlyArray<string>) => cli(...args, "--cluster", "bench", "--nodes", members)
  const start = (...ids: ReadonlyArray<string>) => cluster.startAndAwait(ids, timeout)
  const figures: Array<Measured[number]> = []
  const step = async (what: string, operation: () => Promise<unknown>) =>
    figures.push(...await costOf(what, operation, options))

  const rows = Math.ceil(megabytesOf(options) * rowsPerMegabyte)
  const [file, backup] = [at("seed.db"), at("seed.backup")]
  generate(file, rows)
  await step("`sql import`", () => cli("sql", "import", file, backup))
  await step(
    "`restore` of 3 members",
    () => cli("restore", backup, at("new"), "--cluster", "bench", "--members", members)
  )
  for (const id of Cluster.ids) renameSync(at(`new/n${id}`), at(id))
  for (const path of [file, backup]) rmSync(path)
  await step("first start of 3 members", () => start(...Cluster.ids))

  const operations = Object.entries<() => Promise<unknown>>({
    "`snapshot`": () => remote("snapshot", "n2"),
    "restart of a member": () => cluster.stop("2").then(() => start("2")),
    "`backup`": () => remote("backup", backup, "--from", "n2"),
    "`sql export`": () => remote("sql", "export", file, "--from", "n2"),
    "`compare`": () => remote("compare"),
    "`add` a member": () => Promise.all([start("4"), remote("add", "n4", `127.0.0.1:${sparePort}`)])
  })
  for (const [what, operation] of operations) {
    // Write first, because an idle node reuses its snapshot.
    await cluster.request("2", "count INSERT INTO orders (customer) VALUES (1) RETURNING id")
    await step(what, operation)
  }
  const expected = rows + operations.length
  const { operations: stored } = JSON.parse(await cluster.request("4", "count SELECT count(*) FROM orders"))
  if (stored !== expected) throw new Error(`the new member has ${stored} of ${expected} rows`)
  return figures
}

const measure = async (options: Options): Promise<Measured> => {
  const sparePort = (await Effect.runPromise(freePorts(1))).join()
  const launch: Cluster.Launch = ([id = "", directory = "", ports]) =>
    Program.node(join(options.nodes, "dataSize.ts"), [id, directory, `${ports},${sparePort}`])
  return Cluster.use(launch, (cluster) => run(cluster, sparePort, options))
}

export const dataSize: Table = {
  name: "data-size",
  title: "Operations on a large database",
  conditions: (options) =>
    `Three otherwise idle processes on loopback TCP, with about ${Number(megabytesOf(options).toPrecision(3))} MB in `
    + "one table and two indexes. The duration ends when the command returns or the member serves a query. CPU time and "
    + "bytes cover the CLI, the members and their workers, until the background work has ended too. They include "
    + "loading the modules in each new process, and the bytes include pipes and sockets.",
  isBundled: true,
  rounds: { full: 3, quick: 1 },
  flags: { megabytes: "300" },
  contestants: [{ name: ours, settings: "`Sql.service` on `RaftNode`, all defaults", measure, runsBeside: true }]
}
