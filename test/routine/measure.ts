/** The measurement of `pnpm torture --only routine`: default settings, and the packages as they are installed. */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Console, Effect, Schema } from "effect"
import { existsSync, readFileSync, writeFileSync } from "node:fs"
import { availableParallelism } from "node:os"
import { join } from "node:path"
import * as MeasuredCommit from "../../scripts/pages/measuredCommit.ts"
import type { RoutineRun } from "../../scripts/scoreboard.ts"
import { results } from "../released/Release.ts"
import * as Events from "./Events.ts"
import * as Library from "./Library.ts"
import * as Load from "./Load.ts"
import * as Report from "./Report.ts"
import * as Routine from "./Routine.ts"

const Positive = Schema.FiniteFromString.check(Schema.isGreaterThan(0))

const Flags = Schema.Struct({
  seed: Schema.FiniteFromString,
  megabytes: Positive,
  records: Schema.FiniteFromString.check(Schema.isInt(), Schema.isGreaterThanOrEqualTo(0)),
  rate: Positive,
  events: Schema.Array(Schema.Literals(Events.names))
})

const defaults = { megabytes: "20", records: "0", rate: "24" }

/** Prints the table, the warnings, the slow requests and the faults. The exit code is 1 if there is a fault. */
export const measure = (given: Partial<Record<keyof typeof Flags.Type | "json", string>>): void =>
  Effect.gen(function*() {
    const chosen = given.events?.split(",") ?? Events.names
    const flags = yield* Schema.decodeUnknownEffect(Flags)({ ...defaults, ...given, events: chosen })
    const { megabytes, rate, records, seed } = flags
    if (records > 0 && given.json !== undefined) {
      return yield* Effect.fail("--json stores one table for each database size, so it cannot be used with --records")
    }
    const logs = join(results, "routine", `${megabytes}MB-${records}records-${seed}`)
    yield* Console.log(`Seed ${seed}, ${megabytes} MB, ${records} records, ${rate} requests per second. Logs: ${logs}`)
    const commits = [MeasuredCommit.current()]
    const library = yield* Library.built
    const options = {
      ...flags,
      logs,
      library,
      config: {},
      work: {},
      maxInFlight: 32,
      quietMillis: 5000,
      backgroundMillis: 1_500_000,
      limitMillis: 1_800_000
    }
    const { cluster, events } = yield* Routine.prepare(options)
    const rows = yield* Load.during(cluster, [["before", Load.idle], ...events, ["after", Load.idle]], options)
    const faults = rows.flatMap(Report.faultsOf)
    yield* Console.log(`\n${Report.tableOf(rows)}\n`)
    const lines = [...rows.flatMap(Report.warningsOf), ...rows.flatMap(Report.stallsOf), ...faults]
    for (const line of lines) yield* Console.log(`- ${line}`)
    if (given.json !== undefined) {
      const table = Report.tableOf(rows).split("\n")
      const run: RoutineRun = { commits, seed, rate, cores: availableParallelism(), table }
      const earlier = existsSync(given.json) ? JSON.parse(readFileSync(given.json, "utf8")) : {}
      writeFileSync(given.json, `${JSON.stringify({ ...earlier, [megabytes]: run }, undefined, 2)}\n`)
    }
    if (faults.length > 0) process.exitCode = 1
  }).pipe(Effect.scoped, NodeRuntime.runMain)
