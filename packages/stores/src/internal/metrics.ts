/** Exports the number of requests, workflows, cron job runs and queue elements as metrics on each cluster member. */
import { Raft } from "effect-raft/Raft"
import * as Effect from "effect/Effect"
import * as Metric from "effect/Metric"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import { work } from "../Overview.ts"

const states = ["waiting", "running", "failed", "done"] as const

type Labels = Record<"node" | "kind" | "name" | "state", string>

export const gaugeOf = (attributes: Labels) =>
  Metric.gauge("effect_raft_work", {
    description:
      "Number of requests, workflows, cron job runs and queue elements that are waiting, running, failed or done",
    attributes
  })

/** Updates the gauges periodically until the scope closes. Does nothing on a remote client. */
export const make = Effect.gen(function*() {
  const raft = Option.getOrUndefined(yield* Effect.serviceOption(Raft))
  if (raft === undefined) return
  const { id: node } = yield* raft.status
  /** The series of the previous update. A series whose work has been deleted is reset to 0. */
  let known = new Map<string, Labels>()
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
