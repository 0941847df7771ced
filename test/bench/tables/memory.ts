/** A leader's memory use while one follower is down for a long time. */
import { RaftConfig } from "effect-raft"
import { join } from "node:path"
import * as Cluster from "../Cluster.ts"
import { node } from "../Program.ts"
import { ours } from "../Statistics.ts"
import type { Measured, Options, Table } from "../Table.ts"

const programOf = ({ nodes }: Options): string => join(nodes, "memory.ts")
const mebibyte = 1024 * 1024
const logCache = RaftConfig.defaults.maxTailBytes / mebibyte

const what = "leader, in use"

const writesOf = ({ flags, isQuick }: Options): number => isQuick ? 100_000 : Number(flags["writes"])

const measure = (options: Options): Promise<Measured> => {
  const args = [options.flags["bytes"] ?? "", String(writesOf(options))]
  const timeout = 60_000 + writesOf(options) / 2
  return Cluster.use(
    (nodeArgs) => node(programOf(options), [...nodeArgs, ...args], ["--expose-gc"]),
    async (cluster) => {
      const leading = cluster.nextLines(1, timeout)
      cluster.startAll()
      const [leader] = await leading
      const rest = cluster.nextLines(2, timeout, ({ text }) => text.includes("used"))
      await cluster.kill(leader?.id === "1" ? "2" : "1")
      const [before, after] = (await rest).map(({ text }): { readonly used: number; readonly resident: number } =>
        JSON.parse(text)
      )
      if (before === undefined || after === undefined) throw new Error("the leader printed too few lines")
      return [
        { what: "leader, in use after 10,000 writes", unit: "MiB", value: before.used / mebibyte },
        { what, unit: "MiB", value: after.used / mebibyte },
        { what: "leader, resident", unit: "MiB", value: after.resident / mebibyte }
      ]
    }
  )
}

export const memory: Table = {
  name: "memory",
  title: "Leader memory with one follower down",
  conditions: (options) =>
    `${writesOf(options).toLocaleString("en-US")} writes of ${
      options.flags["bytes"]
    } B by 256 clients, while one of three `
    + `nodes is down. "In use" is the heap plus external memory after a garbage collection, including the application `
    + `itself. The state machine holds one command. The log cache (\`maxTailBytes\`) is ${logCache} MiB.`,
  isBundled: true,
  rounds: { full: 3, quick: 1 },
  flags: { bytes: "256", writes: "1000000" },
  contestants: [{ name: ours, settings: "`RaftNode`, all defaults, invariants on", measure }]
}
