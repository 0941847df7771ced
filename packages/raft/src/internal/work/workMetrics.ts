/** The metrics of the runs of queue jobs, cron jobs and outbox items in this process. */
import * as Effect from "effect/Effect"
import * as Metric from "effect/Metric"
import * as PackageCopies from "../../shared/PackageCopies.ts"

/** Identifies a queue, a cron job or an outbox. */
export interface Work {
  readonly kind: "queue" | "cron job" | "outbox"
  readonly name: string
}

/** `interrupted` means that a shutdown, a lost lease or the caller has ended the run. */
export type Outcome = "success" | "failure" | "interrupted"

const outcomes: ReadonlyArray<Outcome> = ["success", "failure", "interrupted"]

export const runsOf = (attributes: Work & { readonly outcome: Outcome }) =>
  Metric.counter("effect_raft_work_runs_total", {
    description: "Number of runs of queue jobs, cron jobs and outbox items in this process, by outcome",
    incremental: true,
    attributes: { ...attributes }
  })

export const durationOf = (attributes: Work) =>
  Metric.histogram("effect_raft_work_run_seconds", {
    description: "Duration of the runs of queue jobs, cron jobs and outbox items in this process",
    boundaries: [0.01, 0.05, 0.25, 1, 5, 30, 120, 600, 3600],
    attributes: { ...attributes, time_unit: "seconds" }
  })

/** Optimization: the metrics stay on `work`, because a new metric object has to compute the key of its series again. */
const metricsOf = (work: Work) =>
  PackageCopies.stateOf(work, "workMetrics", () => ({
    runs: outcomes.map((outcome) => [outcome, runsOf({ kind: work.kind, name: work.name, outcome })] as const),
    duration: durationOf({ kind: work.kind, name: work.name })
  }))

/**
 * Records a run. Each outcome's series starts at 0, because Prometheus sees no increase in a series that appears at 1.
 */
export const recordRun = (work: Work, outcome: Outcome, millis: number): Effect.Effect<void> =>
  Effect.map(Effect.context<never>(), (context) => {
    const { duration, runs } = metricsOf(work)
    for (const [each, counter] of runs) counter.updateUnsafe(Number(each === outcome), context)
    duration.updateUnsafe(millis / 1000, context)
  })
