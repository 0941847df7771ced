/**
 * A node of `Orders`. The leader fills the table and takes a snapshot, and then signals readiness.
 *
 *     node --expose-gc table.ts <id> <directory> <port,port,port> <rows> <structs|classes>
 */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Effect, Schedule } from "effect"
import { Raft } from "effect-raft"
import * as BurstRunner from "./BurstRunner.ts"
import * as Member from "./member.ts"
import { entryOf, keyOf, Orders, pageSize, tenants, timeOf, times, viewOfPages } from "./Orders.ts"

const [nodeArgs, [rowCount]] = Member.parseArguments()
const rows = Number(rowCount)
/** A larger command of class rows can block a busy member for an election timeout. */
const fillSize = 250
/** The mix has one update in this many calls, so every subject does the same work for a page. */
const mixPeriod = 10

const below = (limit: number) => Math.floor(Math.random() * limit)

/** A release without `QueryResponse` has only `JSON.stringify`, which is faster than its schema's encoder. */
const QueryResponse = await import("@effect-raft/transport/QueryResponse").catch(() => undefined)

/** The cache of strings holds this many rows. */
const cachedRows = 131_072
/** The rows of the pages that hit the cache. */
const hotRows = Math.min(rows, 100_000)

const randomPage = (among: number) => ({
  tenant: `tenant-${below(tenants)}`,
  created: timeOf(below(among - tenants * pageSize))
})

type Page = Effect.Effect<unknown, unknown, Orders>

const toBytes = (entries: unknown) => Buffer.from(JSON.stringify(entries))

const respond = (view: ReturnType<typeof viewOfPages>, payload: ReturnType<typeof randomPage>): Page =>
  QueryResponse === undefined
    ? Effect.map(Orders.use((orders) => orders.Page(payload)), toBytes)
    : Effect.map(
      QueryResponse.json(view.api, view.endpoint, Orders, "Page", payload),
      (response) => Buffer.from(Reflect.get(response, "body").text)
    )

/** Pages that do not overlap, in a scattered order. A cycle through all views has more rows than the cache holds. */
const coldPages = function*() {
  const views = Array.from({ length: Math.ceil(2 * cachedRows / rows) }, (_, copy) => viewOfPages(copy + 1))
  const pages = tenants * Math.floor(rows / (tenants * pageSize))
  while (true) {
    for (const view of views) {
      for (let step = 0; step < pages; step++) {
        const at = step * 1_000_003 % pages
        const created = timeOf(Math.floor(at / tenants) * tenants * pageSize)
        yield respond(view, { tenant: `tenant-${at % tenants}`, created })
      }
    }
  }
}()

const liveHeap = Effect.sync(() => {
  gc?.()
  return process.memoryUsage().heapUsed
})

const program = Effect.gen(function*() {
  const [orders, raft] = [yield* Orders, yield* Raft.Raft]
  yield* Member.untilLeader
  // Restoring or storing a large snapshot can outlast the timeout of a call.
  const patiently = { schedule: Schedule.spaced("20 millis"), times: 100 }
  let next = yield* Effect.retry(orders.Size(), patiently)
  const insert = (length: number) => orders.Insert({ entries: Array.from({ length }, () => entryOf(next++)) })
  // After an election, the new leader completes the table, and only it signals readiness.
  if (next < rows) {
    for (let left = rows - next; left > 0; left -= fillSize) yield* insert(Math.min(left, fillSize))
    yield* Effect.retry(raft.snapshot, patiently)
    yield* Member.untilLeader
  }
  const update = Effect.suspend(() =>
    orders.Transfer({ from: keyOf(below(rows)), to: keyOf(below(rows)), until: timeOf(below(times)) })
  )
  const page = Effect.suspend(() => orders.Page(randomPage(rows))).pipe(
    Effect.filterOrFail(({ length }) => length === pageSize)
  )
  const hotView = viewOfPages(0)
  const withOrders = Effect.provideService(Orders, orders)
  let mixed = 0
  yield* BurstRunner.signalReady
  yield* BurstRunner.serve<unknown, never>({
    insert: Effect.suspend(() => insert(1)),
    update,
    page,
    json: Effect.map(page, toBytes),
    hit: withOrders(Effect.suspend(() => respond(hotView, randomPage(hotRows)))),
    miss: withOrders(Effect.suspend(() => coldPages.next().value)),
    mix: Effect.suspend((): Effect.Effect<unknown, unknown> => ++mixed % mixPeriod === 0 ? update : page)
  }, (what) => what === "heap" ? liveHeap : orders.Size())
})

NodeRuntime.runMain(Effect.provide(program, Member.layer(nodeArgs, [Orders.layer])))
