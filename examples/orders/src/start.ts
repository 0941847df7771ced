/** Starts three runners, places three orders, kills one order's runner, and waits until all parcels are sent. */
import { Effect } from "effect"
import { type ChildProcess, spawn } from "node:child_process"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { layerCaller } from "./Cluster.ts"
import { Order } from "./Orders.ts"

const directory = mkdtempSync(join(tmpdir(), "orders-"))
const runners = new Map<number, ChildProcess>()
const lines: Array<string> = []

const print = (line: string) => {
  lines.push(line)
  console.log(line)
}

const start = (number: number) => {
  const args = [join(import.meta.dirname, "runner.ts"), String(number), join(directory, `n${number}`)]
  const child = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"] })
  runners.set(number, child)
  let rest = ""
  child.stdout.on("data", (text) => {
    const all = `${rest}${text}`.split("\n")
    rest = all.pop() ?? ""
    // Skips log lines, which start with a bracketed timestamp.
    for (const line of all) if (/^\w/.test(line)) print(`runner ${number} ${line}`)
  })
}

const until = (condition: () => boolean) => Effect.repeat(Effect.sleep(50), { until: condition })
const has = (suffix: string) => lines.some((line) => line.endsWith(suffix))

const scenario = Effect.gen(function*() {
  for (const number of [1, 2, 3]) start(number)
  const ids = ["order-1", "order-2", "order-3"]
  const placeOrder = (id: string) =>
    Effect.retry(Effect.sandbox(Order.execute({ id }, { discard: true })), { times: 20 })
  yield* Effect.forEach(ids, placeOrder, { concurrency: 3 })
  yield* until(() => ids.every((id) => has(`charges ${id}`)))
  yield* Effect.sleep("2 seconds")

  const victim = Number(/runner (\d) charges/.exec(lines.join("\n"))?.[1])
  print(`runner ${victim} is killed`)
  runners.get(victim)?.kill("SIGKILL")
  yield* until(() => ids.every((id) => has(`sends ${id}`)))
  yield* Effect.forEach(ids, (id) => Effect.map(Order.execute({ id }), print))
})

const stop = Effect.sync(() => {
  for (const child of runners.values()) child.kill("SIGKILL")
  rmSync(directory, { recursive: true, force: true, maxRetries: 5 })
})

await Effect.runPromise(scenario.pipe(Effect.provide(layerCaller), Effect.ensuring(stop)))
process.exit(0)
