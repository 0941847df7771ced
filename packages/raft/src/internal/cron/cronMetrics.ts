/** Exports the gauges of a cron job, in each process that runs the job. */
import * as Effect from "effect/Effect"
import { exportGauges } from "../work/workGauges.ts"
import { describe } from "./cronOverview.ts"

export const make = (name: string) =>
  exportGauges(Effect.map(describe(name), ({ failures, isRunning, lastSuccess, waiting }) => [
    { kind: "cron job", name, waiting, running: Number(isRunning), failed: failures.length, lastSuccess }
  ]))
