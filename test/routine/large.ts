/**
 * Takes a large database through the guide's backfill, a replacement, a backup and a restore, under a light load:
 *
 *     pnpm exec node test/routine/large.ts 2000
 *
 * The argument is the size in MB. The temporary directory needs about 20 times that space. The exit code is 1 if a
 * request, a step or a check of the rows fails.
 */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Console, Effect, Schedule, Schema } from "effect"
import { join } from "node:path"
import * as ProcessTree from "../fixtures/ProcessTree.ts"
import { results } from "../released/Release.ts"
import type { Response } from "./Balancer.ts"
import * as Cluster from "./Cluster.ts"
import * as Library from "./Library.ts"
import * as Load from "./Load.ts"
import * as Report from "./Report.ts"
import * as Routine from "./Routine.ts"

type Node = Pick<Cluster.Member, "pid" | "send" | "settings">

const bodyOf = Effect.fnUntraced(function*(request: Effect.Effect<Response>) {
  const { body, isOk, member } = yield* request
  return isOk ? body : yield* Effect.fail(`${member} responded: ${body}`)
})

const migration = `
  ALTER TABLE products ADD COLUMN slug TEXT;
  CREATE TABLE slug_backfill (last_id INTEGER NOT NULL);
  INSERT INTO slug_backfill SELECT coalesce(min(id), 1) - 1 FROM products`

const backfill = Effect.fnUntraced(function*({ cli, send }: Cluster.Cluster) {
  yield* cli("sql", "--write", migration)
  const batch = bodyOf(send("backfill", "-")).pipe(
    Effect.tapError((error) =>
      Effect.map(Console.log(`- backfill: a batch failed: ${error}`), () => process.exitCode = 1)
    ),
    Effect.retry({ schedule: Schedule.spaced("1 second"), times: 10 })
  )
  while ((yield* batch) === "true") yield* Effect.sleep("10 millis")
})

const checkProducts = Effect.fnUntraced(function*(nodes: ReadonlyArray<Node>, count: number) {
  const scans = yield* Effect.forEach(nodes, ({ send }) => bodyOf(send("scan")), { concurrency: 2 })
  if (scans.some((scan) => scan !== scans[0] || !scan.includes(`"count":${count},`))) {
    return yield* Effect.fail(
      `expected the same ${count} backfilled products on each node, but got: ${scans.join(" ")}`
    )
  }
})

const stepsOf = (cluster: Cluster.Cluster) => {
  const file = join(cluster.root, "shop.backup")
  const restored: Array<Node> = []
  const nodes = () => [...cluster.members.values(), ...restored]
  let keysBeforeBackup: ReadonlyArray<string> = []

  const backup = Effect.gen(function*() {
    keysBeforeBackup = Load.decodeKeys(yield* bodyOf(cluster.send("keys", "-")))
    yield* cluster.cli("backup", file)
  })

  const restore = Effect.gen(function*() {
    const node = yield* Cluster.restore(file, [...cluster.members.values()][0]!)
    restored.push(node)
    yield* node.ready
    const keys = new Set(Load.decodeKeys(yield* bodyOf(node.send("keys"))))
    const lost = keysBeforeBackup.filter((key) => !keys.has(key))
    if (lost.length > 0) return yield* Effect.fail(`the restored node lacks: ${lost.join(" ")}`)
  })

  const steps: ReadonlyArray<Load.Event> = [
    ["before", Load.idle],
    ["backfill", backfill(cluster)],
    ["replace", cluster.replace],
    ["backup", backup],
    ["restore", restore],
    ["check", Effect.suspend(() => checkProducts(nodes(), cluster.products))]
  ]
  return { nodes, steps }
}

/** Samples each node twice per second. Returns a function that describes the peaks since its last call. */
const watchPeaks = Effect.fnUntraced(function*(nodes: () => ReadonlyArray<Node>) {
  const peaks = new Map<string, { disk: number; memory: number }>()
  const sample = Effect.promise(async () => {
    for (const { pid, settings: { directory, id } } of nodes()) {
      const [disk, memory] = [await ProcessTree.diskBytes([pid], directory), await ProcessTree.anonymousMemory([pid])]
      const peak = peaks.get(id) ?? { disk, memory }
      peaks.set(id, { disk: Math.max(peak.disk, disk), memory: Math.max(peak.memory, memory) })
    }
  })
  yield* Effect.forkScoped(Effect.repeat(sample, Schedule.spaced(500)))
  return () => {
    const list = (field: "disk" | "memory") =>
      [...peaks].map(([id, peak]) => `${id} ${Math.round(peak[field] / 1e6)}`).join(", ")
    const text = `peak disk in MB: ${list("disk")}\npeak memory in MB: ${list("memory")}`
    peaks.clear()
    return text
  }
})

const Megabytes = Schema.FiniteFromString.check(Schema.isGreaterThan(0))

Effect.gen(function*() {
  const megabytes = yield* Schema.decodeEffect(Megabytes)(process.argv[2] ?? "20")
  const options: Routine.Options = {
    megabytes,
    logs: join(results, "routine", `large-${megabytes}MB`),
    library: yield* Library.built,
    seed: 1,
    events: [],
    records: 0,
    config: {},
    work: {},
    rate: 16,
    maxInFlight: 256,
    quietMillis: 1000,
    backgroundMillis: 10_000,
    limitMillis: 1_800_000
  }
  yield* Effect.log(`creating ${megabytes} MB. Logs: ${options.logs}`)
  const { cluster } = yield* Routine.prepare(options)
  const { nodes, steps } = stepsOf(cluster)
  const takePeaks = yield* watchPeaks(nodes)
  const onRow = (row: Report.Row) => Console.log(`${Report.tableOf([row])}\n${takePeaks()}\n`)
  const rows = yield* Load.during(cluster, steps, { ...options, onRow })
  const faults = rows.flatMap(Report.faultsOf)
  yield* Console.log(`${Report.tableOf(rows)}\n`)
  for (const line of [...rows.flatMap(Report.warningsOf), ...faults]) yield* Console.log(`- ${line}`)
  if (faults.length > 0) process.exitCode = 1
}).pipe(Effect.scoped, NodeRuntime.runMain)
