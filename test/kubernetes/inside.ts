/**
 * `inside.ts WORK LOGS COMMIT PARALLEL EVENT…` starts the cluster, runs the events, and writes `LOGS/result.json`.
 * `run.ts` starts it as the first process of new PID, mount and network namespaces, so its exit ends every process and
 * removes every mount and interface.
 */
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import type { KubernetesRun } from "../../scripts/scoreboard.ts"
import { startCluster } from "./cluster/Cluster.ts"
import { events } from "./events.ts"
import { Trial } from "./Trial.ts"

if (process.pid !== 1) throw new Error("this program needs its own namespaces. Run `pnpm torture --only kubernetes`")

// The input ends when `run.ts` is interrupted or killed.
process.stdin.on("end", () => process.exit(130)).resume()

const [work = "", logs = "", commit = "", parallel, ...names] = process.argv.slice(2)
const cluster = await startCluster(work, logs)
const left = [...events].filter(([name]) => names.includes(name)).values()
const failed: Array<string> = []

await Promise.all(Array.from({ length: Math.min(Number(parallel), names.length) }, async (_, lane) => {
  // Starting pods takes most of an event's CPU time.
  await sleep(lane * 10_000)
  for (const [name, event] of left) {
    const trial = new Trial(cluster, name)
    try {
      await event(trial)
      await trial.finish()
    } catch (error) {
      trial.report(false, `${error}`)
    }
    await trial.load.stop()
    await trial.namespace.attempt("get pods -o wide")
    trial.namespace.switchOff()
    if (trial.hasFailed) failed.push(name)
  }
}))

const passed = names.filter((name) => !failed.includes(name))
const result: KubernetesRun = { commits: [commit], passed, failed }
writeFileSync(join(logs, "result.json"), `${JSON.stringify(result, undefined, 2)}\n`)
console.log(`${passed.length} passed, ${failed.length} failed ${failed.join(",")}`.trim())
process.exit(failed.length === 0 ? 0 : 1)
