/**
 * How the cost of a write grows with everything that can grow.
 */
import { execFile } from "node:child_process"
import { join } from "node:path"
import { promisify } from "node:util"
import type { Chart } from "../Chart.ts"
import * as Cluster from "../Cluster.ts"
import { ours } from "../Figures.ts"
import type { Load } from "../nodes/Load.ts"
import { line, node } from "../Program.ts"
import type { Measured, Options, Table } from "../Table.ts"

const programOf = (name: string): string => join(import.meta.dirname, `../nodes/${name}.ts`)
const patience = 300_000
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

/** Those that a quick run has time for. */
const some = (values: ReadonlyArray<number>, { isQuick }: Options): ReadonlyArray<number> =>
  isQuick ? values.slice(0, 3) : values

const engineAt = async (what: string, options: Options, nodes: number, before: number): Promise<Measured> => {
  const args = [64, lengthOf(options), nodes, before].map(String)
  const { perSecond }: { readonly perSecond: number } = JSON.parse(
    await line(node(programOf("engine"), args), patience)
  )
  return [{ what, unit: engine, value: perSecond }]
}

const rateIn = (what: string, text: string): Measured[number] => {
  const { operations, seconds }: Load = JSON.parse(text)
  return { what, unit: durable, value: operations / seconds }
}

/** A cluster whose leader says a line after so many writes. */
const afterAll = async (written: ReadonlyArray<number>, length: string): Promise<Measured> => {
  const launch: Cluster.Launch = (place) => node(programOf("growth"), [...place, length, written.join()])
  const lines = await Cluster.lines(launch, written.length, patience)
  return lines.map((text, place) => rateIn(afterWrites(written[place] ?? 0), text))
}

/** A cluster in whose leader so many clients write. */
const durableAt = (bytes: number, length: string, asking: ReadonlyArray<number>, name: (count: number) => string) =>
  Cluster.enter((place) => node(programOf("durable"), [...place, String(bytes)]), async ({ ask }) => {
    const measured: Array<Measured[number]> = []
    for (const count of asking) measured.push(rateIn(name(count), await ask(`write ${count} ${length}`, "write")))
    return measured
  })

/** What a program measures in memory, in a process of its own. */
const inMemory = async (program: string): Promise<Measured> => {
  const { stdout } = await run(process.execPath, [programOf(program)], { timeout: patience })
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
  // What a command costs with larger and larger states, and what nodes cost that have little to do.
  measured.push(...await inMemory("states"), ...await inMemory("quiet"))
  return measured
}

const chart = (
  name: string,
  title: string,
  along: string,
  unit: string,
  values: ReadonlyArray<number>,
  label: (value: number) => string
): Chart => ({
  name: `growth-${name}`,
  title,
  along,
  unit,
  places: Object.fromEntries(values.map((value) => [label(value), value]))
})

export const growth: Table = {
  name: "growth",
  title: "How the cost of a write grows",
  conditions: (options) =>
    `The engine alone with 64 proposals a round, as in the table about it. The rest are writes of three processes, as in `
    + `the table about those: 16 B and 256 clients unless said otherwise, 64 clients where the size of commands changes. `
    + `Each for ${lengthOf(options)} ms.`,
  rounds: { full: 3, quick: 1 },
  goals: [],
  charts: [
    chart("entries", "The engine after so many entries", "entries", engine, entries, afterEntries),
    chart("nodes", "The engine with so many nodes", "nodes", engine, members, withMembers),
    chart("writes", "Durable writes after so many", "writes before", durable, writes, afterWrites),
    chart("clients", "Durable writes of so many clients", "clients", durable, clients, withClients),
    chart("bytes", "Durable writes of so many bytes", "bytes of a command", durable, sizes, ofBytes)
  ],
  contestants: [{ name: ours, settings: "all defaults, invariants on", measure }]
}
