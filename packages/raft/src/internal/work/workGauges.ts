/** The gauges of stored work. Each store counts its work periodically, so a job pays nothing for them. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { Raft } from "../../Raft.ts"
import * as MetricSeries from "../../shared/MetricSeries.ts"
import * as Polling from "../../shared/Polling.ts"

/** What a store reports about one queue, outbox, cron job, workflow or entity type. Times are in milliseconds. */
export interface WorkSample {
  readonly kind: string
  readonly name: string
  /** The table of a `SqlQueue`. Queues in different tables may have the same name. */
  readonly table?: string
  readonly waiting: number
  readonly running: number
  readonly failed: number
  readonly done?: number
  /** How long the oldest waiting job has been due; 0 if no job is due. */
  readonly oldestWaiting?: number | undefined
  /** For an outbox: the longest time for which the first item of a group has been failing or running. */
  readonly oldestBlocked?: number | undefined
  readonly lastSuccess?: number | undefined
}

/** The delay between collections, in milliseconds. */
export const collectInterval = 30_000

const descriptions = {
  work:
    "Number of requests, workflows, cron job runs and items of queues and outboxes that are waiting, running, failed or done",
  work_oldest_waiting_seconds: "Time for which a queue's oldest waiting job has been due; 0 if no job is due",
  work_oldest_blocked_seconds:
    "Longest time for which an outbox's item has been failing or running, while the rest of its group waits",
  work_last_success_timestamp_seconds: "Unix time at which a run of a cron job last succeeded"
}

const states = ["waiting", "running", "failed", "done"] as const

const gauge = (
  name: keyof typeof descriptions,
  value: number,
  attributes: Record<string, string>
): MetricSeries.FloatSeries => ({
  name,
  type: "Gauge",
  description: descriptions[name],
  attributes,
  get: () => ({ value })
})

const seriesOf = ({ kind, lastSuccess, name, oldestBlocked, oldestWaiting, table, ...counts }: WorkSample) => {
  const labels = { kind, name, ...table !== undefined && { table } }
  return [
    ...states.flatMap((state) => counts[state] === undefined ? [] : gauge("work", counts[state], { ...labels, state })),
    ...oldestWaiting === undefined ? [] : [gauge("work_oldest_waiting_seconds", oldestWaiting / 1000, labels)],
    ...oldestBlocked === undefined ? [] : [gauge("work_oldest_blocked_seconds", oldestBlocked / 1000, labels)],
    ...lastSuccess === undefined ? [] : [gauge("work_last_success_timestamp_seconds", lastSuccess / 1000, labels)]
  ]
}

/**
 * Runs `collect` after `delay` and then periodically, and exports its samples until the scope closes. Work that has
 * been deleted is reported as 0. A failed collection removes the series, because old values would keep alerts firing.
 */
export const exportGauges = Effect.fnUntraced(function*<E, R>(
  collect: Effect.Effect<ReadonlyArray<WorkSample>, E, R>,
  delay = 0
) {
  const raft = Option.getOrUndefined(yield* Effect.serviceOption(Raft))
  const register = yield* MetricSeries.publish(raft === undefined ? {} : { node: (yield* raft.status).id }, [])
  /** Every series that was ever exported, with the value 0. */
  const zeros = new Map<string, MetricSeries.FloatSeries>()
  let removals: ReadonlyArray<() => void> = []
  const replace = (all: Iterable<MetricSeries.FloatSeries>) => {
    for (const remove of removals) remove()
    removals = Array.from(all, (series) => register(series))
  }
  const publish = (samples: ReadonlyArray<WorkSample>) => {
    const current = new Map(
      samples.flatMap(seriesOf).map((each) => [JSON.stringify([each.name, each.attributes]), each])
    )
    for (const [key, series] of current) zeros.set(key, { ...series, get: () => ({ value: 0 }) })
    replace(new Map([...zeros, ...current]).values())
  }
  const update = Effect.matchCause(collect, { onSuccess: publish, onFailure: () => replace([]) })
  const loop = Effect.forever(Effect.andThen(update, Polling.sleep(collectInterval)))
  yield* Effect.forkScoped(delay === 0 ? loop : Effect.delay(loop, delay))
})
