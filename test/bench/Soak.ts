/**
 * A soak test: a steady load with segment rollovers, snapshots and restarts, checked for resource leaks.
 *
 *     pnpm bench soak --minutes 30
 *
 * It prints one line per minute: the memory of the first node, which is never restarted, and the open and stored files
 * of all nodes. At the end it compares the last third of the run with the middle third. It uses less than half a core.
 */
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { parseArgs } from "node:util"
import * as Cluster from "./Cluster.ts"
import { node } from "./Program.ts"

const program = join(import.meta.dirname, "nodes/soak.ts")
const writesPerSecond = 100

const columns = ["minute", "writes/s", "cores", "memory MiB", "open files", "files"] as const
type Minute = Readonly<Record<typeof columns[number], number>>

/** The metrics that must not grow, each with a relative and an absolute tolerance. */
const bounds: ReadonlyArray<readonly [keyof Minute, share: number, more: number]> = [
  ["memory MiB", 0.15, 8],
  ["open files", 0, 4],
  ["files", 0.25, 4]
]

/** A process's resource usage; zeros while it is restarting. */
const usageOf = (pid: number) => {
  try {
    const times = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]?.split(" ") ?? []
    return {
      // In hundredths of a second.
      cpuTime: Number(times[11]) + Number(times[12]),
      memory: Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]) / 1024,
      files: readdirSync(`/proc/${pid}/fd`).length
    }
  } catch {
    return { cpuTime: 0, memory: 0, files: 0 }
  }
}

const ids = ["1", "2", "3"]

const filesIn = (directory: string): number => readdirSync(directory, { recursive: true }).length

/** Measures one minute: its totals and peaks. */
const watch = async (cluster: Cluster.Cluster, minute: number, writes: () => number): Promise<Minute> => {
  const before = ids.map((id) => usageOf(cluster.processOf(id)).cpuTime)
  const writesBefore = writes()
  // The heap grows until it is collected, so its minimum shows what is retained.
  let memory = Number.POSITIVE_INFINITY
  let open = 0
  let files = 0
  for (let second = 0; second < 60; second += 5) {
    await sleep(5000)
    memory = Math.min(memory, usageOf(cluster.processOf("1")).memory)
    open = Math.max(open, ...ids.map((id) => usageOf(cluster.processOf(id)).files))
    files = Math.max(files, ...cluster.directories.map(filesIn))
  }
  const cpuTime = ids.map((id, i) => {
    const now = usageOf(cluster.processOf(id)).cpuTime
    // A restarted process counts from zero.
    return now >= (before[i] ?? 0) ? now - (before[i] ?? 0) : now
  })
  return {
    minute,
    "writes/s": Math.round((writes() - writesBefore) / 60),
    cores: Math.round(cpuTime.reduce((sum, each) => sum + each, 0) / 60) / 100,
    "memory MiB": Math.round(memory),
    "open files": open,
    files
  }
}

/** One message per metric that grew between the middle and the last third. */
export const grown = (minutes: ReadonlyArray<Minute>): ReadonlyArray<string> => {
  const third = Math.floor(minutes.length / 3)
  const highest = (column: keyof Minute, part: ReadonlyArray<Minute>) => Math.max(...part.map((each) => each[column]))
  return bounds.flatMap(([column, relative, absolute]) => {
    const middle = highest(column, minutes.slice(-2 * third, -third))
    const last = highest(column, minutes.slice(-third))
    return last > middle * (1 + relative) + absolute
      ? [`${column}: ${middle} in the middle third, ${last} in the last`]
      : []
  })
}

export const run = async (args: ReadonlyArray<string>): Promise<number> => {
  const { values } = parseArgs({ args: [...args], options: { minutes: { type: "string", default: "30" } } })
  const length = Number(values.minutes)
  const minutes: Array<Minute> = []
  let writes = 0
  await Cluster.use((nodeArgs) => node(program, [...nodeArgs, String(writesPerSecond)]), async (cluster) => {
    cluster.listen(({ text }) => {
      const { acknowledged }: { readonly acknowledged: number } = JSON.parse(text)
      writes += acknowledged
    })
    cluster.startAll()
    await sleep(5000)
    console.log(columns.join("  "))
    for (let minute = 1; minute <= length; minute++) {
      // Alternates between the second and third node, and between a kill and a graceful shutdown.
      const restarted = minute % 2 === 0 ? "2" : "3"
      await (minute % 4 < 2 ? cluster.kill(restarted) : cluster.stop(restarted))
      cluster.start(restarted)
      const seen = await watch(cluster, minute, () => writes)
      minutes.push(seen)
      console.log(columns.map((column) => String(seen[column]).padStart(column.length)).join("  "))
    }
  })
  if (minutes.length < 6) {
    console.log(`${minutes.length} minutes is too short to detect growth: run at least 6.`)
    return 0
  }
  const leaks = grown(minutes)
  console.log(leaks.length === 0 ? "No growth detected." : ["Growth detected:", ...leaks].join("\n"))
  return leaks.length === 0 ? 0 : 1
}
