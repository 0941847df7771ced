/** The effect of a large snapshot on concurrent writes, and the time for a lagging node to restore it. */
import { join } from "node:path"
import * as Cluster from "../Cluster.ts"
import type { Stalls } from "../nodes/EventLoopStalls.ts"
import type { Load } from "../nodes/Load.ts"
import { node } from "../Program.ts"
import { ours } from "../Statistics.ts"
import type { Measured, Options, Table } from "../Table.ts"

const programOf = ({ nodes }: Options): string => join(nodes, "snapshot.ts")
const stringsOf = ({ flags }: Options): number => Number(flags["texts"])

/** Two minutes, plus half a millisecond per string. */
const timeoutOf = (options: Options): number => 120_000 + stringsOf(options) / 2

const lengthOf = ({ isQuick }: Options): number => isQuick ? 2000 : 5000

/** Fails if the leader changes, because the results would then be mixed or incomplete. */
const failOnLeaderChange = (cluster: Cluster.Cluster, leader: string | undefined): Promise<never> =>
  new Promise((_, reject) =>
    cluster.listen(({ id, text }) => {
      if (id === leader || !text.includes("leads")) return
      reject(new Error(`node ${id} replaced node ${leader} as the leader. Is something else running on this machine?`))
    })
  )

const measure = (options: Options): Promise<Measured> =>
  Cluster.use(
    (nodeArgs) => node(programOf(options), [...nodeArgs, String(stringsOf(options)), String(lengthOf(options))]),
    async (cluster) => {
      const timeout = timeoutOf(options)
      const leading = cluster.nextLines(1, timeout, ({ text }) => text.includes("leads"))
      cluster.startAll()
      const [leader] = await leading
      const lagging = leader?.id === "1" ? "2" : "1"
      const loads = cluster.nextLines(2, timeout, ({ text }) => text.includes("way"))
      const changed = failOnLeaderChange(cluster, leader?.id)
      await cluster.kill(lagging)
      const measured = (await Promise.race([loads, changed])).flatMap(({ text }): Measured => {
        const result: Load & Stalls & { readonly way: string; readonly taken?: number } = JSON.parse(text)
        const { p50, p99, taken, way, worst } = result
        return [
          { what: way, unit: "p50 µs", value: p50 },
          { what: way, unit: "p99 µs", value: p99 },
          { what: way, unit: "worst µs", value: worst },
          ...stallResults(way, result),
          ...(taken === undefined ? [] : [{ what: "time to take a snapshot", unit: "ms", value: taken }])
        ]
      })
      const restored = cluster.nextLines(1, timeout, ({ id, text }) => id === lagging && text.includes("restored"))
      const start = performance.now()
      cluster.start(lagging)
      const [restoredLine] = await restored
      const value = performance.now() - start
      return [
        ...measured,
        { what: "time for a lagging node to restore it", unit: "ms", value },
        ...stallResults("on the lagging node", JSON.parse(restoredLine?.text ?? ""))
      ]
    }
  )

/** The longest event loop stalls, and the peak memory. */
const stallResults = (what: string, { collecting, longest, memory }: Stalls): Measured => [
  { what, unit: "longest stall without GC in ms", value: longest },
  { what, unit: "longest stall with GC in ms", value: collecting },
  { what, unit: "MiB", value: memory }
]

export const snapshot: Table = {
  name: "snapshot",
  title: "Snapshots under load",
  conditions: (options) =>
    `A state of ${stringsOf(options).toLocaleString("en-US")} strings of 100 characters. 16 clients write in the `
    + `leader's process for ${lengthOf(options)} ms. One node is down meanwhile, and is then restarted.`,
  isBundled: true,
  rounds: { full: 3, quick: 1 },
  flags: { texts: "50000" },
  contestants: [{
    name: ours,
    settings: "defaults, except that no entries are retained after a snapshot, and the election timeout is longer",
    measure
  }]
}
