/** The work in `@effect-raft/stores`: entities, workflows, Effect Cluster's cron jobs, and queues. */
import * as Replicated from "effect-raft/Replicated"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { load } from "../load.ts"
import * as ServiceClient from "./serviceClient.ts"
import { empty, type FailedWork, type Item, nothingRemoved, type Source, type Target } from "./source.ts"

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

/** Matches the start of a JSON object or array, but not a message such as "[404] not found". */
const jsonStart = /^(?:\{"|\[(?:["[{]|(?:[\d.e+-]+|true|false|null)(?:,|\]$)))/

/** The reason for an error without a message is the start of its JSON, which includes its `Redacted` fields. */
const withoutFields = (failure: FailedWork): FailedWork => {
  if (failure.kind === "queue" || !jsonStart.test(failure.why)) return failure
  const [, tag = ""] = /^\{[^{]*?"_tag":"([^"]*)"/.exec(failure.why) ?? []
  return failure.why === `{"_tag":"${tag}"}` ? failure : { ...failure, why: `${tag} <redacted>`.trimStart() }
}

export interface Options {
  /** Only a workflow that has started all of these activities is retried. */
  readonly activities?: ReadonlyArray<string>
  readonly showsRedacted?: boolean
}

export const make = ({ activities = [], showsRedacted = false }: Options): Source => ({
  title: "the work of the stores",
  list: Effect.fnUntraced(function*(target) {
    const stores = yield* storesOf(target)
    if (stores === undefined) return empty
    const { failures, layerClient, work } = stores
    const listing = yield* ServiceClient.using(target, layerClient, Effect.all({ work, failures }))
    return showsRedacted ? listing : { ...listing, failures: listing.failures.map(withoutFields) }
  }),
  retry: Effect.fnUntraced(function*(target, name, id) {
    const stores = yield* storesOf(target)
    if (stores === undefined) return []
    const retry = Effect.gen(function*() {
      const failed = (yield* stores.failures).find((each) => each.name === name && each.id === id)
      if (failed === undefined || activities.length > 0 && failed.kind !== "workflow") return []
      const count = yield* stores.retry(activities.length === 0 ? failed : { ...failed, activities })
      return count > 0 ? [{ kind: failed.kind, name, id } satisfies Item] : []
    })
    return yield* ServiceClient.using(target, stores.layerClient, retry)
  }),
  remove: Effect.fnUntraced(function*(target, name, id) {
    const stores = yield* storesOf(target)
    if (stores === undefined) return nothingRemoved
    const remove = Effect.gen(function*() {
      const deleted: Array<Item> = []
      const refusals: Array<string> = []
      for (const { kind } of (yield* stores.work).filter((each) => each.name === name)) {
        const isDeleted = yield* Effect.catchTag(
          stores.remove({ kind, name, id }),
          "NotDeleted",
          ({ message }) => Effect.as(Effect.sync(() => refusals.push(message)), false)
        )
        if (isDeleted) deleted.push({ kind, name, id })
      }
      return { deleted, refusals }
    })
    return yield* ServiceClient.using(target, stores.layerClient, remove)
  })
})
