/** The work in `@effect-raft/stores`: entities, workflows, Effect Cluster's cron jobs, and queues. */
import * as Replicated from "effect-raft/Replicated"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { load } from "../load.ts"
import * as ServiceClient from "./serviceClient.ts"
import { empty, type Retried, type Source, type Target } from "./source.ts"

/** One query that every release of the stores has. It is declared here because the package may not be installed. */
class Queues extends Replicated.Service<Queues>()("effect-raft/stores/Queues", {
  state: Schema.Null,
  commands: {},
  queries: { IsReady: Replicated.query({ payload: { queue: Schema.String }, success: Schema.Boolean }) }
}) {}

/** Returns undefined if the cluster does not run the stores. */
const storesOf = Effect.fnUntraced(function*(target: Target) {
  const probe = ServiceClient.using(
    target,
    (options) => Replicated.client([Queues], options),
    Queues.use((queues) => queues.IsReady({ queue: "" }, { consistency: "stale" }))
  )
  if ((yield* ServiceClient.ifServed(probe)) === undefined) return undefined
  return yield* load(() => import("@effect-raft/stores/Overview"), "stores")
})

/** With `activities`, only a workflow that has started all of them is retried. */
export const make = (activities: ReadonlyArray<string> = []): Source => ({
  title: "the work of the stores",
  list: Effect.fnUntraced(function*(target) {
    const stores = yield* storesOf(target)
    if (stores === undefined) return empty
    const { failures, layerClient, work } = stores
    return yield* ServiceClient.using(target, layerClient, Effect.all({ work, failures }))
  }),
  retry: Effect.fnUntraced(function*(target, name, id) {
    const stores = yield* storesOf(target)
    if (stores === undefined) return []
    const retry = Effect.gen(function*() {
      const failed = (yield* stores.failures).find((each) => each.name === name && each.id === id)
      if (failed === undefined || activities.length > 0 && failed.kind !== "workflow") return []
      const count = yield* stores.retry(activities.length === 0 ? failed : { ...failed, activities })
      return count > 0 ? [{ kind: failed.kind, name, id } satisfies Retried] : []
    })
    return yield* ServiceClient.using(target, stores.layerClient, retry)
  })
})
