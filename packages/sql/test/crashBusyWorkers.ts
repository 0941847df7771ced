/** Crashes of the SQL worker processes of a member in this process. */
import { Effect } from "effect"
import { execFileSync } from "node:child_process"

/**
 * Until the scope closes, kills each worker of this process that has used two seconds of CPU time. An endless statement
 * then stands for one that crashes SQLite.
 */
export const crashBusyWorkers = Effect.sync(() => {
  const children = execFileSync("ps", ["--ppid", `${process.pid}`, "-o", "pid=,times="], { encoding: "utf8" })
  for (const [, pid, seconds] of children.matchAll(/(\d+) +(\d+)/g)) {
    if (Number(seconds) >= 2) process.kill(Number(pid), "SIGKILL")
  }
}).pipe(Effect.delay(200), Effect.forever, Effect.forkScoped)
