/** Reads the CPU time of processes from Linux's `/proc`. */
import { readdirSync, readFileSync } from "node:fs"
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

/** The CPU time of a process's live threads in milliseconds. The scheduler counts it in nanoseconds, not in ticks. */
const threadMillisOf = (pid: number): number =>
  readdirSync(`/proc/${pid}/task`)
    .reduce((sum, thread) => sum + Number(read(pid, `task/${thread}/schedstat`).split(" ")[0]) / 1e6, 0)

/** Like `millis` without children, and exact enough for a fraction of a second. */
export const exactMillis = (pids: ReadonlyArray<number>): number =>
  pids.reduce((sum, pid) => sum + threadMillisOf(pid), 0)

/** A span of time, and the CPU time that was used in it, in milliseconds. */
export interface Interval {
  readonly length: number
  readonly used: number
}

/** Samples the CPU time of processes, without their children, every 25 ms. */
export async function* intervals(pids: ReadonlyArray<number>): AsyncIterable<Interval> {
  const sample = () => ({ at: performance.now(), used: exactMillis(pids) })
  let before = sample()
  if (before.used === 0) throw new Error("this kernel reports no CPU time in /proc/PID/schedstat")
  while (true) {
    await sleep(25)
    const after = sample()
    yield { length: after.at - before.at, used: after.used - before.used }
    before = after
  }
}

/** A follower of hashicorp/raft can wait 100 ms for the last commit index before it continues. */
const longestPause = 120

/**
 * Waits until the processes stay below a third of a core, and returns the milliseconds for which they were above it.
 * Pauses do not count, because a sustained load would fill them. Fails after `timeout` milliseconds of work.
 */
export const untilIdle = async (
  samples: AsyncIterable<Interval> | Iterable<Interval>,
  timeout: number
): Promise<number> => {
  let [busy, pause] = [0, 0]
  for await (const { length, used } of samples) {
    const isBusy = used > length / 3
    if (isBusy) busy += length
    pause = isBusy ? 0 : pause + length
    if (pause > longestPause) return busy
    if (busy >= timeout) break
  }
  throw new Error(`the processes are still busy after ${Math.round(busy)} ms`)
}
