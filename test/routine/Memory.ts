/** Measures the memory of a process tree on Linux. */
import { readdir, readFile } from "node:fs/promises"

/** A process or a thread can end at any time. */
const read = (path: string) => readFile(path, "utf8").catch(() => "")

/** The proportional set size (PSS) of a process and its descendants, in bytes. It is 0 on a system without `/proc`. */
export const ofTree = async (pid: number): Promise<number> => {
  const threads = await readdir(`/proc/${pid}/task`).catch(() => [])
  const lists = await Promise.all(threads.map((thread) => read(`/proc/${pid}/task/${thread}/children`)))
  const children = await Promise.all((lists.join(" ").match(/\d+/g) ?? []).map((child) => ofTree(Number(child))))
  const own = 1024 * Number(/^Pss:\s+(\d+) kB/m.exec(await read(`/proc/${pid}/smaps_rollup`))?.[1] ?? 0)
  return children.reduce((sum, each) => sum + each, own)
}
