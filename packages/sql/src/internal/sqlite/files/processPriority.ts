/** Lets other processes use the CPU before a worker process. */
import { readFileSync, writeFileSync } from "node:fs"
import { constants, getPriority, setPriority } from "node:os"

const low = constants.priority.PRIORITY_BELOW_NORMAL

const leadsSession = (): boolean => {
  const stat = readFileSync("/proc/self/stat", "utf8")
  const [_state, _parent, _group, session] = stat.slice(stat.lastIndexOf(")") + 2).split(" ")
  return Number(session) === process.pid
}

/**
 * Outside a CPU cgroup, Linux usually divides the CPU among sessions first, and compares the priorities of processes
 * only within a session; see "autogroup" in sched(7). Each worker has its own session, which therefore needs the low
 * priority too.
 */
export const lowerPriority = (): void => {
  try {
    setPriority(Math.max(getPriority(), low))
    if (process.platform === "linux" && leadsSession()) writeFileSync("/proc/self/autogroup", `${low}`)
  } catch {
    // A sandbox may forbid it, and a kernel may have no autogroups.
  }
}
