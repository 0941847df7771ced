/** The queues of `Outbox.schema`. These are an operator's requests, which a node's `allows` does not limit. */
import * as OutboxOverview from "effect-raft/integration/OutboxOverview"
import * as Arr from "effect/Array"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { type Action, type Selection, type Source, type Target, unchanged } from "./source.ts"

const kind = "outbox"

/** How many of a queue's newest dead letters are listed. */
const maxListed = 200

/** An item that has not failed is listed as blocked once it has been due for this many milliseconds. */
const longRun = 60_000

interface Queue {
  readonly service: string
  readonly field: string
  /** The name in logs and metrics. */
  readonly name: string
  /** The members that host it. A rolling deploy may not have reached the others. */
  readonly nodes: ReadonlyArray<string>
}

const queuesOf = ({ statuses }: Target): ReadonlyArray<Queue> => {
  const queues = new Map<string, Queue>()
  for (const { id, outboxes = [] } of statuses) {
    for (const { field, service } of outboxes) {
      const name = `${service}.${field}`
      queues.set(name, { service, field, name, nodes: [...queues.get(name)?.nodes ?? [], id] })
    }
  }
  return [...queues.values()]
}

/** Calls one of the queue's operations, and decodes its reply. */
const call = <A>(
  { operator }: Target,
  { field, nodes, service }: Queue,
  operation: keyof ReturnType<typeof OutboxOverview.namesOf>,
  { success }: { readonly success: Schema.Codec<A, unknown> },
  request: { readonly payload: Schema.Json; readonly consistency?: "stale"; readonly mayWrite?: true }
) =>
  Effect.flatMap(
    operator.call({ service, name: OutboxOverview.namesOf(field)[operation], nodes, ...request }),
    (reply) => Schema.decodeUnknownEffect(success)(Result.merge(reply))
  )

const listingOf = Effect.fnUntraced(function*(target: Target, queue: Queue) {
  const { name } = queue
  const { dead, deadLetters, heads, oldestWaiting, running, waiting } = yield* call(
    target,
    queue,
    "overview",
    OutboxOverview.overview,
    {
      payload: { limit: maxListed, isBackwards: true },
      consistency: "stale"
    }
  )
  const now = yield* Clock.currentTimeMillis
  return {
    work: { kind, name, waiting, running, failed: dead, oldestWaitingMillis: oldestWaiting } as const,
    failures: deadLetters.map(({ cause, failedAgo, id }) =>
      ({ kind, name, id: String(id), at: Math.round(now - failedAgo), why: cause }) as const
    ),
    blocked: (heads?.oldest ?? []).filter(({ blockedFor, cause }) => cause !== null || blockedFor >= longRun).map(
      ({ attempts, blockedFor, cause, dueIn, id }) =>
        ({ kind, name, id: String(id), blockedMillis: blockedFor, attempts, dueInMillis: dueIn, why: cause }) as const
    )
  }
})

/** Below this level, a member may run 0.13.0, whose commands change one dead letter each. */
const isFinalized = ({ statuses }: Target): boolean =>
  statuses.some(({ featureLevel }) => featureLevel >= OutboxOverview.itemsLevel)

type Outcome = OutboxOverview.Outcome | "NotDead"

const change = Effect.fnUntraced(function*(
  target: Target,
  queue: Queue,
  action: Action,
  payload: typeof OutboxOverview.changeItems.payload.Type
) {
  const outcomes: ReadonlyArray<Outcome> = isFinalized(target)
    ? yield* call(target, queue, `${action}Items`, OutboxOverview.changeItems, { payload, mayWrite: true })
    : yield* Effect.forEach(
      payload.ids,
      (id) => call(target, queue, action, OutboxOverview.change, { payload: { id }, mayWrite: true })
    )
  return outcomes
})

const refusals = {
  NotDead:
    `is not a dead letter. Changing other items needs feature level ${OutboxOverview.itemsLevel}: upgrade all members, and run \`effect-raft finalize\``,
  Running: "is already running",
  Behind: "waits behind an earlier item of its group. Retry or delete that item, which `effect-raft work` lists"
}

const isItemId = (id: string): boolean => /^[1-9]\d*$/.test(id) && Number.isSafeInteger(Number(id))

const changeOne = (action: Action): Source[Action] =>
  Effect.fnUntraced(function*(target, name, id) {
    const queue = queuesOf(target).find((each) => each.name === name)
    if (queue === undefined || !isItemId(id)) return unchanged
    const [outcome = "NotFound"] = yield* change(target, queue, action, { ids: [Number(id)], isDeadOnly: false })
    if (outcome === "NotFound") return unchanged
    return outcome === "Done"
      ? { changed: [{ kind, name, id }], refusals: [] }
      : { changed: [], refusals: [`item ${id} of ${name} ${refusals[outcome]}`] }
  })

const deadIdsAfter = Effect.fnUntraced(function*(target: Target, queue: Queue, after: number) {
  if (isFinalized(target)) return yield* call(target, queue, "deadIds", OutboxOverview.deadIds, { payload: { after } })
  const payload = { limit: maxListed, after }
  return (yield* call(target, queue, "overview", OutboxOverview.overview, { payload })).deadLetters.map(({ id }) => id)
})

const selectionOf = Effect.fnUntraced(function*(target: Target, queue: Queue) {
  const ids: Array<number> = []
  // Items may keep dying meanwhile, so the listing ends with the newest dead letter at its start.
  const { deadLetters } = yield* call(target, queue, "overview", OutboxOverview.overview, {
    payload: { limit: 1, isBackwards: true }
  })
  const last = deadLetters[0]?.id ?? 0
  for (let after = 0; after < last;) {
    const page = yield* deadIdsAfter(target, queue, after)
    ids.push(...page.filter((id) => id <= last))
    after = page.at(-1) ?? last
  }
  const selection: Selection = {
    kind,
    count: ids.length,
    apply: Effect.fnUntraced(function*(action, onBatch) {
      for (const batch of Arr.chunksOf(ids, isFinalized(target) ? OutboxOverview.maxLimit : 1)) {
        const outcomes = yield* change(target, queue, action, { ids: batch, isDeadOnly: true })
        onBatch(outcomes.filter((outcome) => outcome === "Done").length)
      }
    })
  }
  return selection
})

export const source: Source = {
  title: "the queues of Outbox",
  list: Effect.fnUntraced(function*(target) {
    const listings = yield* Effect.forEach(queuesOf(target), (queue) => listingOf(target, queue))
    return {
      work: listings.map(({ work }) => work),
      failures: listings.flatMap(({ failures }) => failures),
      blocked: listings.flatMap(({ blocked }) => blocked)
    }
  }),
  retry: changeOne("retry"),
  delete: changeOne("delete"),
  select: (target, name) =>
    Effect.forEach(queuesOf(target).filter((queue) => queue.name === name), (queue) => selectionOf(target, queue))
}
