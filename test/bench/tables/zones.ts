/** Throughput when round trips and fsyncs are the limit, which loopback and a local disk hide. */
import { join } from "node:path"
import * as Bursts from "../Bursts.ts"
import { fsync, roundTrip } from "../nodes/VirtualZones.ts"
import * as Program from "../Program.ts"
import { ours } from "../Statistics.ts"
import type { Measured, Options, Table } from "../Table.ts"

const stages = [
  { work: "orders", callers: 1, what: "orders, 1 caller" },
  { work: "orders", callers: 16, what: "orders, 16 callers" },
  { work: "text-key-inserts", callers: 16, what: "inserts with text keys, 16 callers" },
  { work: "jobs", callers: 32, what: "jobs, 32 workers" }
]

const callsOf = ({ isQuick }: Options): number => isQuick ? 10 : 100

const measure = async (options: Options): Promise<Measured> => {
  const measured: Array<Measured[number]> = []
  for (const { callers, what, work } of stages) {
    const command = Program.node(join(options.nodes, "zones.ts"), [work, String(callers), String(callsOf(options))])
    const { results }: { readonly results: ReadonlyArray<Omit<Measured[number], "what">> } = JSON.parse(
      await Program.line(command, Bursts.timeout)
    )
    measured.push(...results.map((result) => ({ ...result, what })))
  }
  return measured
}

export const zones: Table = {
  name: "zones",
  title: "Transactions and jobs across zones",
  conditions: (options) =>
    `Unlike the other tables, this one is simulated: three nodes run in one process and in virtual time. A round trip `
    + `takes ${roundTrip} ms, an fsync ${fsync} ms and computation no time, so the rates are upper bounds. An order `
    + `inserts a row, reads its generated key and inserts an item. Orders and inserts are Drizzle transactions, and `
    + `"attempts" is how often a body runs per commit. A single caller is on the leader, and several are spread over `
    + `the nodes. Jobs wait in a \`PersistedQueue\` and take 10 ms on a follower. A result covers ${callsOf(options)} `
    + `calls per caller, which are checked for lost and doubled work.`,
  rounds: { full: 3, quick: 1 },
  contestants: [{ name: ours, settings: "`RaftNode` in memory, with SQL or the stores, all defaults", measure }]
}
