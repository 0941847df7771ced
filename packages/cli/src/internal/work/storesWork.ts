/** The work in `@effect-raft/stores`: entities, workflows, Effect Cluster's cron jobs, and queues. */
import type * as Overview from "@effect-raft/stores/Overview"
import * as Replicated from "effect-raft/Replicated"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { load } from "../load.ts"
import * as ServiceClient from "./serviceClient.ts"
import {
  type Action,
  type Changes,
  empty,
  type FailedWork,
  type Selection,
  type Source,
  type Target,
  unchanged
} from "./source.ts"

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

type Stored = Pick<Overview.Failure, "id" | "kind" | "name">

/** The most requests in flight. A client sends its commands in the order of the calls. */
const batchSize = 100

const changeOne = Effect.fnUntraced(function*(
  stores: typeof Overview,
  action: Action,
  item: Stored,
  activities: ReadonlyArray<string>
) {
  const isChanged = action === "delete"
    ? yield* stores.remove(item)
    : (yield* stores.retry(activities.length === 0 ? item : { ...item, activities })) > 0
  const changes: Changes = { changed: isChanged ? [item] : [], refusals: [] }
  return changes
}, Effect.catchTag("NotDeleted", ({ message }) => Effect.succeed<Changes>({ changed: [], refusals: [message] })))

const changeEach = (
  stores: typeof Overview,
  action: Action,
  items: ReadonlyArray<Stored>,
  activities: ReadonlyArray<string> = []
) =>
  Effect.map(
    Effect.forEach(items, (item) => changeOne(stores, action, item, activities), { concurrency: batchSize }),
    (all): Changes => ({
      changed: all.flatMap(({ changed }) => changed),
      refusals: all.flatMap(({ refusals }) => refusals)
    })
  )

const select = Effect.fnUntraced(function*(target: Target, name: string, activities: ReadonlyArray<string>) {
  const stores = yield* storesOf(target)
  if (stores === undefined) return []
  const failed = yield* ServiceClient.using(target, stores.layerClient, stores.failuresOf(name))
  const known: ReadonlyArray<Omit<Stored, "id">> = failed.length > 0
    ? failed
    : (yield* ServiceClient.using(target, stores.layerClient, stores.work)).filter((each) => each.name === name)
  const kinds = Arr.dedupe(known.map(({ kind }) => kind))
  return kinds.filter((kind) => activities.length === 0 || kind === "workflow").map((kind): Selection => {
    const listed = failed.filter((each) => each.kind === kind)
    const ids = new Set(listed.map(({ id }) => id))
    // The stores also delete work that waits, and someone may have retried a failure during the confirmation.
    const stillFailed = Effect.map(
      stores.failuresOf(name),
      (all) => all.filter((each) => each.kind === kind && ids.has(each.id))
    )
    const apply: Selection["apply"] = (action, onBatch) =>
      ServiceClient.using(
        target,
        stores.layerClient,
        Effect.gen(function*() {
          for (const batch of Arr.chunksOf(action === "delete" ? yield* stillFailed : listed, batchSize)) {
            const { changed, refusals } = yield* changeEach(stores, action, batch, activities)
            onBatch(changed.length, refusals)
          }
        })
      )
    return { kind, count: listed.length, apply }
  })
})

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
    if (stores === undefined) return unchanged
    const retry = Effect.gen(function*() {
      const failed = (yield* stores.failures).find((each) => each.name === name && each.id === id)
      if (failed === undefined || activities.length > 0 && failed.kind !== "workflow") return unchanged
      return yield* changeEach(stores, "retry", [{ kind: failed.kind, name, id }], activities)
    })
    return yield* ServiceClient.using(target, stores.layerClient, retry)
  }),
  delete: Effect.fnUntraced(function*(target, name, id) {
    const stores = yield* storesOf(target)
    if (stores === undefined) return unchanged
    const remove = Effect.flatMap(
      stores.work,
      (work) =>
        changeEach(stores, "delete", work.flatMap((each) => each.name === name ? [{ kind: each.kind, name, id }] : []))
    )
    return yield* ServiceClient.using(target, stores.layerClient, remove)
  }),
  select: (target, name) => select(target, name, activities)
})
