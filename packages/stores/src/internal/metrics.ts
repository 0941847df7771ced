/** The work of the stores as metrics, on each member of the cluster. */
import { Raft } from "effect-raft/Raft"
import * as Effect from "effect/Effect"
import * as Metric from "effect/Metric"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import { work } from "../Overview.ts"

const states = ["waiting", "running", "failed", "done"] as const

const gaugeOf = (attributes: Record<string, string>) =>
  Metric.gauge("effect_raft_work", {
    description:
      "How many requests, workflows, runs of cron jobs and elements of queues wait, run, have failed or are done",
    attributes
  })

/**
 * Counts the work again and again, until the scope closes. Programs outside of the cluster leave that to the members.
 */
export const make = Effect.gen(function*() {
  const raft = Option.getOrUndefined(yield* Effect.serviceOption(Raft))
  if (raft === undefined) return
  const { id: node } = yield* raft.status
  /** What was counted last. Work that is forgotten becomes 0. */
  let known = new Map<string, Record<string, string>>()
  const update = Effect.gen(function*() {
    const counted = new Set<string>()
    for (const { kind, name, ...counts } of yield* work) {
      for (const state of states) {
        const attributes = { node, kind, name, state }
        const key = JSON.stringify(attributes)
        if (counts[state] === 0 && !known.has(key)) continue
        counted.add(key)
        known.set(key, attributes)
        yield* Metric.update(gaugeOf(attributes), counts[state])
      }
    }
    for (const [key, attributes] of known) if (!counted.has(key)) yield* Metric.update(gaugeOf(attributes), 0)
    known = new Map([...known].filter(([key]) => counted.has(key)))
  })
  yield* Effect.ignore(update).pipe(Effect.repeat(Schedule.spaced("30 seconds")), Effect.forkScoped)
})
