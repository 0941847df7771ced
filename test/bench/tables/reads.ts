/** Reads on the leader, at each consistency level. */
import { join } from "node:path"
import * as Cluster from "../Cluster.ts"
import type { Load } from "../nodes/Load.ts"
import { node } from "../Program.ts"
import { ours } from "../Statistics.ts"
import type { Measured, Options, Table } from "../Table.ts"

const program = join(import.meta.dirname, "../nodes/reads.ts")
const workloads = 3

const lengthOf = ({ isQuick }: Options): number => isQuick ? 1000 : 2000

const measure = async (options: Options): Promise<Measured> => {
  const length = lengthOf(options)
  const args = [String(length), options.flags["clients"] ?? ""]
  const lines = await Cluster.lines(
    (nodeArgs) => node(program, [...nodeArgs, ...args]),
    workloads,
    30_000 + workloads * length * 12
  )
  return lines.flatMap((line) => {
    const { operations, p50, seconds, way }: Load & { readonly way: string } = JSON.parse(line)
    return [{ what: way, unit: "/s", value: operations / seconds }, { what: way, unit: "p50 µs", value: p50 }]
  })
}

export const reads: Table = {
  name: "reads",
  title: "Reads on the leader",
  conditions: (options) =>
    `Three processes on loopback TCP, with ${
      options.flags["clients"]
    } clients in the leader's process. Each workload is `
    + `measured for ${lengthOf(options)} ms after a warm-up of a quarter of that, and after three unmeasured passes. `
    + `A query returns a number.`,
  rounds: { full: 3, quick: 1 },
  flags: { clients: "256" },
  contestants: [{ name: ours, settings: "`RaftNode`, all defaults, invariants on", measure }]
}
