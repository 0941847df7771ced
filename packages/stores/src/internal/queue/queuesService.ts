/** The replicated service that backs `PersistedQueueStore`. */
import * as Turns from "effect-raft/integration/Turns"
import * as Replicated from "effect-raft/Replicated"
import * as InternalCommands from "effect-raft/shared/InternalCommands"
import * as SortedMap from "effect-raft/SortedMap"
import { firstReady } from "./firstReady.ts"
import * as QueueHandlers from "./queueHandlers.ts"
import { commands, queries } from "./queuesApi.ts"
import { byTicket, type Element, find, initial, QueuesState } from "./queuesState.ts"

// Operator queries. Each returns one page that is cheap to compute and small enough for any client.

type Query<T extends keyof typeof queries> = (typeof queries)[T]["payload"]["Type"]
type Response<T extends keyof typeof queries> = (typeof queries)[T]["success"]["Type"]

/** The maximum number of elements scanned per page. */
const scanLimit = 1000

/** A page lists at most `failures` elements, and truncates each payload to `text` characters. */
const pageLimits = { failures: 100, text: 1000 }

const count = ({ elements }: QueuesState, { after }: Query<"Count">): Response<"Count"> => {
  const counts = new Map<string, Response<"Count">["counts"][number]>()
  let left = scanLimit
  for (const [[queue, id], { status }] of SortedMap.range(elements, after === null ? {} : { from: after })) {
    if (left-- === 0) return { counts: [...counts.values()], next: [queue, id] }
    const name = JSON.stringify([queue, status])
    counts.set(name, { queue, status, count: (counts.get(name)?.count ?? 0) + 1 })
  }
  return { counts: [...counts.values()], next: null }
}

/** Whether the lease of the element's last attempt has expired. Its `failure` is then that of an earlier attempt. */
const isAbandoned = ({ expired, failure, ticket }: Element): boolean =>
  failure === undefined || expired?.at(-1) === ticket

const describe = (element: Element, now: number) => {
  const { attempts, id, place, queue, text, time } = element
  const failure = isAbandoned(element) ? "its worker's lease expired" : element.failure ?? ""
  return { queue, id, attempts, age: now - time, failure, text: text.slice(0, pageLimits.text), place }
}

const abandoned = (state: QueuesState, { after }: Query<"Abandoned">, now: number): Response<"Abandoned"> => {
  const elements: Array<{ readonly queue: string; readonly id: string }> = []
  if (after === null) return { elements, next: [now, "", ""] }
  let next = after
  let left = scanLimit
  for (
    const [[, time, queue, id]] of SortedMap.range(state.ended, { from: ["failed", ...after], to: ["failed\u0000"] })
  ) {
    if (left-- === 0) break
    const element = find(state, queue, id)
    if (element !== undefined && isAbandoned(element)) elements.push({ queue, id })
    next = [time, queue, `${id}\u0000`]
  }
  return { elements, next }
}

const failures = (state: QueuesState, query: Query<"Failures">, now: number): Response<"Failures"> => {
  const { after, queue: wanted } = query
  const found: Array<Response<"Failures">["failures"][number]> = []
  let left = scanLimit
  const from = after === null ? ["failed"] : ["failed", ...after]
  for (const [[, time, queue, id]] of SortedMap.range(state.ended, { from, to: ["failed\u0000"] })) {
    if (left-- === 0 || found.length === pageLimits.failures) return { failures: found, next: [time, queue, id] }
    const element = wanted === null || wanted === queue ? find(state, queue, id) : undefined
    if (element !== undefined) found.push(describe(element, now))
  }
  return { failures: found, next: null }
}

/** The replicated service behind `PersistedQueueStore`. */
export class Queues
  extends Replicated.Service<Queues>()("effect-raft/stores/Queues", { state: QueuesState, commands, queries })
{
  static readonly layer = Queues.toLayer(
    initial,
    {
      Offer: (state, element, _, now) => [QueueHandlers.offer(state, element, now), undefined],
      Add: (state, element, _, now) => QueueHandlers.add(state, element, now),
      Take: (state, request, _, now) => QueueHandlers.take(state, request, now),
      Next: (state, request, _, now) => QueueHandlers.next(state, request, now),
      Leave: (state, request, _, now) => [QueueHandlers.leave(state, request, now), undefined],
      ...Turns.probeHandlers,
      ...InternalCommands.hide({
        EnableRefunds: (state: QueuesState) => [QueueHandlers.enableRefunds(state), undefined]
      }),
      Renew: (state, request, _, now) => [QueueHandlers.renew(state, request, now), undefined],
      Settle: (state, request, _, now) => [QueueHandlers.settle(state, request, now), undefined],
      Forget: (state, request, _, now) => QueueHandlers.forget(state, request, now),
      Retry: (state, request, _, now) => QueueHandlers.retry(state, request, now),
      Delete: (state, request, _, now) => QueueHandlers.discard(state, request, now),
      IsReady: (state, { queue }) => QueueHandlers.isReady(state, queue),
      HasNew: (state, { queue }) => QueueHandlers.hasNew(state, queue),
      IsHeld: (state, { ticket }) => byTicket(state, ticket) !== undefined,
      MustAsk: ({ turns = Turns.empty }, { queue, ticket }) => Turns.mustAsk(turns, queue, ticket),
      FirstReady: (state, { queue }, _, now) => firstReady(state, queue, now),
      Count: count,
      Abandoned: (state, query, _, now) => abandoned(state, query, now),
      Failures: (state, query, _, now) => failures(state, query, now)
    },
    { due: QueueHandlers.due, onDue: QueueHandlers.onDue }
  )
}
