/** How write throughput scales with log length, cluster size, concurrency, command size and state size. */
import { execFile } from "node:child_process"
import { join } from "node:path"
import { promisify } from "node:util"
import * as Cluster from "../Cluster.ts"
import type { Load } from "../nodes/Load.ts"
import { line, node } from "../Program.ts"
import { ours } from "../Statistics.ts"
import type { Measured, Options, Table } from "../Table.ts"

const programOf = (name: string): string => join(import.meta.dirname, `../nodes/${name}.ts`)
const timeout = 300_000
const run = promisify(execFile)

const engine = "engine alone, proposals/s"
const durable = "writes/s"

const named = (count: number): string => count.toLocaleString("en-US")

const entries = [1e3, 1e4, 1e5, 1e6, 1e7]
const members = [3, 5, 7, 9]
const writes = [1e3, 1e4, 1e5, 1e6]
const clients = [1, 4, 16, 64, 256, 1024, 4096]
const sizes = [16, 256, 4096, 65_536]

const afterEntries = (count: number): string => `after ${named(count)} entries`
const withMembers = (count: number): string => `${count} nodes`
const afterWrites = (count: number): string => `after ${named(count)} writes`
const withClients = (count: number): string => count === 1 ? "1 client" : `${named(count)} clients`
const ofBytes = (count: number): string => `${named(count)} B commands`

const lengthOf = ({ isQuick }: Options): number => isQuick ? 300 : 1000

/** Limits the values in a quick run. */
const some = (values: ReadonlyArray<number>, { isQuick }: Options): ReadonlyArray<number> =>
  isQuick ? values.slice(0, 3) : values

const engineAt = async (what: string, options: Options, nodes: number, before: number): Promise<Measured> => {
  const args = [64, lengthOf(options), nodes, before].map(String)
  const { perSecond }: { readonly perSecond: number } = JSON.parse(
    await line(node(programOf("engine"), args), timeout)
  )
  return [{ what, unit: engine, value: perSecond }]
}

const rateIn = (what: string, text: string): Measured[number] => {
  const { operations, seconds }: Load = JSON.parse(text)
  return { what, unit: durable, value: operations / seconds }
}

/** Measures throughput after each given number of writes. */
const afterAll = async (written: ReadonlyArray<number>, length: string): Promise<Measured> => {
  const launch: Cluster.Launch = (nodeArgs) => node(programOf("growth"), [...nodeArgs, length, written.join()])
  const lines = await Cluster.lines(launch, written.length, timeout)
  return lines.map((text, i) => rateIn(afterWrites(written[i] ?? 0), text))
}

/** Measures throughput for each given number of clients in the leader's process. */
const durableAt = (
  bytes: number,
  length: string,
  clientCounts: ReadonlyArray<number>,
  name: (count: number) => string
) =>
  Cluster.enter((nodeArgs) => node(programOf("durable"), [...nodeArgs, String(bytes)]), async ({ request }) => {
    const measured: Array<Measured[number]> = []
    for (const count of clientCounts) {
      measured.push(rateIn(name(count), await request(`write ${count} ${length}`, "write")))
    }
    return measured
  })

/** Runs an in-memory benchmark script in its own process. */
const inMemory = async (program: string): Promise<Measured> => {
  const { stdout } = await run(process.execPath, [programOf(program)], { timeout })
  return stdout.split("\n").filter((text) => text.startsWith("{")).map((text): Measured[number] => JSON.parse(text))
}

const measure = async (options: Options): Promise<Measured> => {
  const length = String(lengthOf(options))
  const measured: Array<Measured[number]> = []
  for (const count of some(entries, options)) measured.push(...await engineAt(afterEntries(count), options, 3, count))
  for (const count of some(members, options)) measured.push(...await engineAt(withMembers(count), options, count, 0))
  measured.push(...await afterAll(some(writes, options), length))
  measured.push(...await durableAt(16, length, some(clients, options), withClients))
  for (const size of some(sizes, options)) measured.push(...await durableAt(size, length, [64], () => ofBytes(size)))
  // The cost of a command as the state grows, and the cost of lightly loaded nodes.
  measured.push(...await inMemory("stateSize"), ...await inMemory("lightLoad"))
  return measured
}

export const growth: Table = {
  name: "growth",
  title: "Scaling",
  conditions: (options) =>
    `The engine rows use 64 proposals per round, as in the engine benchmark. The other rows are durable writes on three `
    + `processes: 16 B and 256 clients unless stated otherwise, and 64 clients where the command size varies. `
    + `Each is measured for ${lengthOf(options)} ms.`,
  rounds: { full: 3, quick: 1 },
  contestants: [{ name: ours, settings: "`RaftNode`, all defaults, invariants on", measure }]
}
