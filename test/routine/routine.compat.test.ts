/** A short run of `pnpm torture --only routine`, which asserts counts and no times. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import { busyMachine } from "../fixtures/busyMachine.ts"
import { isComplete } from "../fixtures/completeRun.ts"
import { eventually } from "../fixtures/eventually.ts"
import { results } from "../released/Release.ts"
import { unlimited } from "./Balancer.ts"
import * as Events from "./Events.ts"
import * as Library from "./Library.ts"
import * as Load from "./Load.ts"
import * as Report from "./Report.ts"
import * as Routine from "./Routine.ts"
import * as Runs from "./Runs.ts"

const optionsOf = (name: string, events: ReadonlyArray<Events.Name>): Routine.Options => ({
  events,
  seed: Number(process.env["SEED"] ?? 1),
  library: Library.bundled(),
  logs: join(results, "routine", name),
  config: busyMachine,
  // The jobs of a removed member wait for their leases, and a job's write is slow on a busy machine.
  work: { lease: 20_000, shutdownTimeout: 15_000 },
  megabytes: 1,
  records: 0,
  rate: 12,
  maxInFlight: 3,
  quietMillis: 500,
  backgroundMillis: 50_000,
  limitMillis: 300_000
})

/** Three rolling restarts remain, so that some shutdown meets a running job of each kind. */
const onlyInCompleteRun = new Set<Events.Name>([
  // `node` needs another runtime, and other tests cover the last two.
  ...["node", "rebundle", "kill"] as const,
  // `rolling.compat.test.ts` runs these under load.
  ...["upgrade", "finalize", "backup", "compare"] as const
])

const names = Events.names.filter((name) => isComplete || !onlyInCompleteRun.has(name))

it.live(
  "no routine operation fails a request, loses or doubles a write, or repeats a job",
  () =>
    Effect.gen(function*() {
      const options = { ...optionsOf("short", names), records: isComplete ? 2500 : 0 }
      const { cluster, events } = yield* Routine.prepare(options)
      const rows = yield* Load.during(cluster, events, options)
      yield* Effect.log(`\n${Report.tableOf(rows)}`)

      assert.strictEqual(rows.flatMap(Report.faultsOf).join("\n"), "", `logs: ${options.logs}`)
      assert.sameMembers(rows.map(({ event }) => event), names)
      for (const { event, requests } of rows) assert.isNotEmpty(requests, event)
      const keys = rows.flatMap(({ atShutdown }) => atShutdown)
      assert.includeMembers(keys.map((key) => key.split("-")[0]), ["job", "sqlJob"], "the shutdowns met running jobs")
    }).pipe(Effect.scoped),
  1_500_000
)

it.live("reports a lost write, a doubled write, a repeated job and failed requests under the event that caused them", () =>
  Effect.gen(function*() {
    const options = optionsOf("faulty", [])
    const { cluster } = yield* Routine.prepare(options)
    const write = (text: string) => cluster.cli("sql", "--write", text)
    const deletion = write("DELETE FROM orders WHERE key = 'insert-1' RETURNING key")
    const revival = write(
      "UPDATE effect_queue SET state = 'pending' WHERE state = 'completed' AND element LIKE '%sqlJob-6\"' RETURNING element"
    )
    const rerun = Effect.andThen(
      Effect.repeat(revival, { until: (output) => output.includes("sqlJob-6") }),
      eventually(
        "the job has run twice",
        () => Runs.read(cluster.lifetimes).filter(({ key }) => key === "sqlJob-6").length === 2,
        unlimited
      )
    )
    const rows = yield* Load.during(cluster, [
      ["delete", Effect.repeat(deletion, { until: (output) => output.includes("insert-1") })],
      ["repeat", Effect.replicateEffect(cluster.send("command", "twice"), 2)],
      ["rerun", rerun],
      ["break", write("ALTER TABLE products DROP COLUMN sold")]
    ], options)

    const [lost, doubled, repeated, ...failed] = rows.flatMap(Report.faultsOf)
    assert.deepStrictEqual([lost, doubled], ["delete: lost: insert-1", "repeat: doubled: twice"])
    assert.strictEqual(repeated, "rerun: repeated: sqlJob-6")
    assert.match(failed.join("\n"), /break: failed: \d+ × .*no such column/)
    assert.match(Report.tableOf(rows), /^\| delete \| [\d.]+ s \| \d+ \| 0 \| \d+ ms \| 1 \| 0 \|/m)
  }).pipe(Effect.scoped))
