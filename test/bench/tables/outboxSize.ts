/** How the cost of an outbox's item depends on the number of waiting items. */
import { join } from "node:path"
import * as Bursts from "../Bursts.ts"
import * as Cluster from "../Cluster.ts"
import * as CpuTime from "../CpuTime.ts"
import * as Program from "../Program.ts"
import { formatValue } from "../Results.ts"
import { ours } from "../Statistics.ts"
import type { Options, Subject, Table } from "../Table.ts"

/** One node's response to a burst. `operations` counts the successes. */
interface Progress {
  readonly operations: number
  readonly seconds: number
  readonly term: number
  readonly pending: number
}

const itemsPerGroup = 10

const stage = { work: "deliver", callers: 1 }

const plan = ({ isQuick }: Options): Bursts.Plan => ({
  warmUps: [{ ...stage, seconds: isQuick ? 3 : 10 }],
  stages: [stage],
  bursts: isQuick ? 3 : Bursts.perResult,
  length: 2000,
  figures: (totals) =>
    totals.flatMap(({ cpuTime, perSecond }) => [
      { what: "delivered items", unit: "per second", value: perSecond },
      { what: "delivered items", unit: "CPU µs", value: cpuTime }
    ])
})

const withItems = (name: string, items: number): Subject => ({
  name,
  settings: `${formatValue(items)} items in ${formatValue(items / itemsPerGroup)} groups`,
  enter: ({ nodes }, body) =>
    Cluster.use((nodeArgs) => Program.node(join(nodes, "outboxSize.ts"), nodeArgs), async (cluster) => {
      const ready = await cluster.startAndAwait(Cluster.ids)
      const terms = new Set(ready.map(({ text }): number => JSON.parse(text).term))
      await cluster.request("1", `fill ${items} ${items / itemsPerGroup}`)
      const requestAll = (line: string) => Promise.all(Cluster.ids.map((id) => cluster.request(id, line)))
      const request = async (line: string) => {
        const all = (await requestAll(line)).map((text): Progress => JSON.parse(text))
        for (const { pending, term } of all) {
          if (pending !== items) throw new Error(`the outbox has ${pending} items, and should have ${items}`)
          terms.add(term)
        }
        const operations = all.reduce((sum, each) => sum + each.operations, 0)
        const holder = all.reduce((most, each) => each.operations > most.operations ? each : most)
        return JSON.stringify({ ...holder, operations, all: operations })
      }
      const afterBursts = async () => {
        const before = CpuTime.millis(cluster.processes)
        await requestAll("snapshot")
        const millis = CpuTime.millis(cluster.processes) - before
        // This burst reveals an election during the snapshots.
        await request(`${stage.work} ${stage.callers} 500`)
        return [
          { what: "a snapshot on each node", unit: "CPU ms", value: millis },
          { what: "terms", unit: "count", value: terms.size }
        ]
      }
      return body({ request, processes: cluster.processes, afterBursts })
    })
})

export const outboxSize: Table = {
  name: "outbox-size",
  title: "An outbox with many waiting items",
  conditions: (options) => {
    const { bursts, length } = plan(options)
    return "Three processes run `Outbox.layer` on `RaftNode` with default settings. Half of the groups always fail. They "
      + "are retried without a delay or a log message, so each delivered item also pays for one failed run. The size is "
      + "constant, because each success adds an item, and each dead letter is retried. The subjects are measured in "
      + `turn, in ${bursts} bursts of ${length} ms for each round. CPU time is summed over a subject's processes. One `
      + "term means that no election has occurred since the outbox was empty. The bursts are too short to include a snapshot, which is due every 50,000 log entries, so one is measured after them."
  },
  rounds: { full: 3, quick: 1 },
  dataSets: ["both sizes"],
  plan,
  contestants: [withItems(ours, 500_000), withItems(`${ours} with 5,000 items`, 5000)]
}
