/** Reads the CPU time of processes from Linux's `/proc`. */
import { readFileSync } from "node:fs"
import { setTimeout as sleep } from "node:timers/promises"

/** Linux reports CPU time in hundredths of a second. */
const tick = 10

/** Reads a `/proc` file; empty if the process has exited. */
const read = (pid: number, file: string): string => {
  try {
    return readFileSync(`/proc/${pid}/${file}`, "utf8")
  } catch {
    return ""
  }
}

/** The CPU time of a process and all its children, including exited ones, in milliseconds. */
const millisOf = (pid: number): number => {
  const fields = read(pid, "stat").split(") ")[1]?.split(" ") ?? []
  const own = fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) * tick
  const children = read(pid, `task/${pid}/children`).split(" ").filter((id) => id !== "").map(Number)
  return own + millis(children)
}

export const millis = (pids: ReadonlyArray<number>): number => pids.reduce((sum, pid) => sum + millisOf(pid), 0)

/** Waits until the processes use at most a fifth of a core. Fails after `timeout` milliseconds. */
export const untilIdle = async (pids: ReadonlyArray<number>, timeout: number): Promise<void> => {
  for (const end = performance.now() + timeout; performance.now() < end;) {
    const before = millis(pids)
    await sleep(10 * tick)
    if (millis(pids) - before <= 2 * tick) return
  }
  throw new Error(`the processes are still busy after ${timeout} ms`)
}
