/** The queues of `Outbox.schema`. These are an operator's requests, which a node's `allows` does not limit. */
import * as OutboxOverview from "effect-raft/integration/OutboxOverview"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { nothingRemoved, type Source, type Target } from "./source.ts"

const kind = "outbox"

/** How many of a queue's newest dead letters are listed. */
const maxListed = 200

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

const listingOf = Effect.fnUntraced(function*({ operator }: Target, { field, name, nodes, service }: Queue) {
  const reply = yield* operator.call({
    service,
    name: OutboxOverview.namesOf(field).overview,
    payload: { limit: maxListed, isBackwards: true },
    consistency: "stale",
    nodes
  })
  const { dead, deadLetters, oldestWaiting, running, waiting } = yield* Schema.decodeUnknownEffect(
    OutboxOverview.overview.success
  )(Result.merge(reply))
  const now = yield* Clock.currentTimeMillis
  return {
    work: { kind, name, waiting, running, failed: dead, oldestWaitingMillis: oldestWaiting } as const,
    failures: deadLetters.map(({ cause, failedAgo, id }) =>
      ({ kind, name, id: String(id), at: Math.round(now - failedAgo), why: cause }) as const
    )
  }
})

const change = Effect.fnUntraced(function*(target: Target, action: "delete" | "retry", name: string, id: string) {
  const queue = queuesOf(target).find((each) => each.name === name)
  if (queue === undefined || !/^[1-9]\d{0,14}$/.test(id)) return "NotFound"
  const reply = yield* target.operator.call({
    service: queue.service,
    name: OutboxOverview.namesOf(queue.field)[action],
    payload: { id: Number(id) },
    mayWrite: true,
    nodes: queue.nodes
  })
  return yield* Schema.decodeUnknownEffect(OutboxOverview.change.success)(Result.merge(reply))
})

export const source: Source = {
  title: "the queues of Outbox",
  list: Effect.fnUntraced(function*(target) {
    const listings = yield* Effect.forEach(queuesOf(target), (queue) => listingOf(target, queue))
    return { work: listings.map(({ work }) => work), failures: listings.flatMap(({ failures }) => failures) }
  }),
  retry: (target, name, id) =>
    Effect.map(change(target, "retry", name, id), (result) => result === "Done" ? [{ kind, name, id }] : []),
  remove: (target, name, id) =>
    Effect.map(change(target, "delete", name, id), (result) => {
      if (result === "NotFound") return nothingRemoved
      return result === "Done"
        ? { deleted: [{ kind, name, id }], refusals: [] }
        : { deleted: [], refusals: [`item ${id} of ${name} is not a dead letter. Only its service can cancel it`] }
    })
}
