/** Measures processes together with their descendants, on Linux. Every figure is 0 on a system without `/proc`. */
import { readdir, readFile } from "node:fs/promises"
import { setTimeout as sleep } from "node:timers/promises"

type Pids = ReadonlyArray<number>

/** A process or a thread can end at any time. */
const read = (path: string) => readFile(path, "utf8").catch(() => "")

const readThreads = async (pid: number, file: string): Promise<string> => {
  const threads = await readdir(`/proc/${pid}/task`).catch(() => [])
  return (await Promise.all(threads.map((thread) => read(`/proc/${pid}/task/${thread}/${file}`)))).join("\n")
}

export const treeOf = async (pids: Pids): Promise<Pids> => {
  const children = (await Promise.all(pids.map((pid) => readThreads(pid, "children")))).join(" ").match(/\d+/g)
  return children === null ? pids : [...pids, ...await treeOf(children.map(Number))]
}

const sumOf = async (pids: Pids, field: string, textOf: (pid: number) => Promise<string>): Promise<number> => {
  const text = (await Promise.all((await treeOf(pids)).map(textOf))).join("\n")
  return [...text.matchAll(new RegExp(`^${field}:\\s+(\\d+)`, "gm"))].reduce((sum, [, each]) => sum + Number(each), 0)
}

/** The proportional set size (PSS), in bytes. */
export const memory = async (pids: Pids): Promise<number> =>
  1024 * await sumOf(pids, "Pss", (pid) => read(`/proc/${pid}/smaps_rollup`))

/** How often the threads that still run have slept and been woken. */
export const wakeUps = (pids: Pids): Promise<number> =>
  sumOf(pids, "voluntary_ctxt_switches", (pid) => readThreads(pid, "status"))

/** The bytes read from files, pipes and sockets, also by descendants that have exited. */
export const bytesRead = (pids: Pids): Promise<number> => sumOf(pids, "rchar", (pid) => read(`/proc/${pid}/io`))

export interface Quiet {
  readonly millis: number
  readonly maxBytesPerSecond: number
}

/**
 * Waits for a period in which the processes read little. Snapshots, comparisons and archive copies all read the whole
 * database, so this detects their end in any release.
 */
export const untilQuiet = async (pids: Pids, { maxBytesPerSecond, millis }: Quiet, signal: AbortSignal) => {
  while (true) {
    const [start, before] = [performance.now(), await bytesRead(pids)]
    await sleep(millis, undefined, { signal })
    const bytes = await bytesRead(pids) - before
    if (bytes <= maxBytesPerSecond * (performance.now() - start) / 1000) return
  }
}
