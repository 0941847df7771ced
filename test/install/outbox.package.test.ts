/** An outbox on three processes that have installed the tarballs. */
import { assert, it } from "@effect/vitest"
import { Array, Effect } from "effect"
import { once } from "node:events"
import { renameSync, rmSync } from "node:fs"
import { createServer } from "node:http"
import { join } from "node:path"
import { isComplete } from "../fixtures/completeRun.ts"
import { eventually } from "../fixtures/eventually.ts"
import { freePorts } from "../fixtures/freePorts.ts"
import * as Seeds from "../fixtures/Seeds.ts"
import * as Application from "../stacks/Application.ts"
import * as DeadLetters from "./DeadLetters.ts"
import * as Installation from "./Installation.ts"
import * as ProcessCluster from "./ProcessCluster.ts"

/** `Place` is idempotent, so that the test can retry it. */
const withoutQueue = `
import { Layer, Schema } from "effect"
import { Replicated } from "effect-raft"

export class Orders extends Replicated.Service()("app/Orders", {
  state: Schema.Struct({ count: Schema.Int }),
  commands: { Place: Replicated.command({ payload: { order: Schema.Int } }) },
  queries: { Totals: Replicated.query({ success: Schema.Struct({ count: Schema.Int }) }) }
}) {
  static layer = Orders.toLayer({ count: 0 }, {
    Place: (state, { order }) => [{ ...state, count: Math.max(state.count, order) }, undefined],
    Totals: (state) => state
  })
}
export const sender = Layer.empty
`

const withQueue = (receiver: string) => `
import { Schema } from "effect"
import { Outbox, Replicated } from "effect-raft"

const Mails = Outbox.schema(Schema.Int)
const Totals = Schema.Struct({ count: Schema.Int, sent: Schema.Int, pending: Schema.Int })

export class Orders extends Replicated.Service()("app/Orders", {
  state: Schema.Struct({ count: Schema.Int, sent: Schema.Int, mails: Mails }),
  commands: { Place: Replicated.command({ payload: { order: Schema.Int }, version: 2 }) },
  queries: { Totals: Replicated.query({ success: Totals }) }
}) {
  static layer = Orders.toLayer({ count: 0, sent: 0, mails: Outbox.empty(Mails) }, {
    Place: (state, { order }) => {
      if (order <= state.count) return [state, undefined]
      return [{ ...state, count: order, mails: Outbox.add(state.mails, order, { group: String(order % 3) }) }, undefined]
    },
    Totals: ({ count, mails, sent }) => ({ count, sent, pending: Outbox.counts(mails).pending })
  }, {
    previous: { Place: (state, { order }) => [{ ...state, count: Math.max(state.count, order) }, undefined] },
    onOutcome: { mails: (state, { _tag }) => _tag === "Success" ? { ...state, sent: state.sent + 1 } : state }
  })
}
export const sender = Outbox.layer({
  service: Orders,
  queue: "mails",
  execute: (order, { id, signal }) =>
    fetch("${receiver}?" + new URLSearchParams({ id, order, sender: process.env.RAFT_ID }), { signal }),
  lease: "3 seconds"
})
`

const main = `
import { RaftNode } from "@effect-raft/node"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Effect, Exit, Layer } from "effect"
import { createServer } from "node:http"
import { text } from "node:stream/consumers"
import { Orders, sender } from "./Orders.js"

const app = Layer.provideMerge(sender, RaftNode.layer([Orders.layer], { directory: "data" }))

Orders.use((orders) => {
  const routes = { "/place": (order) => orders.Place({ order: Number(order) }), "/status": () => orders.Totals() }
  createServer(async (request, response) => {
    const exit = await Effect.runPromiseExit(routes[request.url](await text(request)))
    if (Exit.isSuccess(exit)) response.end(JSON.stringify(exit.value ?? null))
    else response.writeHead(503).end(String(exit.cause))
  }).listen(Number(process.env.PORT), "127.0.0.1")
  return Effect.never
}).pipe(Effect.provide(app), NodeRuntime.runMain)
`

/** Records each request. One that arrives while `isAnswering` is false gets no answer, so its run stays in progress. */
const startReceiver = Effect.gen(function*() {
  const [port] = yield* freePorts(1)
  const requests: Array<{ id: string | null; order: number; sender: string | null }> = []
  const receiver = { url: `http://127.0.0.1:${port}`, requests, isAnswering: true }
  const server = createServer((request, response) => {
    const query = new URL(request.url ?? "", receiver.url).searchParams
    requests.push({ id: query.get("id"), order: Number(query.get("order")), sender: query.get("sender") })
    if (receiver.isAnswering) response.end()
  })
  yield* Effect.acquireRelease(
    Effect.promise(() => once(server.listen(port, "127.0.0.1"), "listening")),
    () => Effect.sync(() => server.close().closeAllConnections())
  )
  return receiver
})

it.live("an outbox delivers through the deploy that adds it, a kill and a restore", () =>
  Effect.gen(function*() {
    const [directory, receiver] = [yield* Installation.application, yield* startReceiver]
    const { requests } = receiver
    Application.write(directory, { "main.js": main, "Orders.js": withoutQueue })
    const { killAll, members, peers, startAll } = yield* ProcessCluster.start(directory, "shop", 3)
    const [n1 = assert.fail("there is no member")] = members
    const cli = (...args: Array<string>) =>
      Application.run(directory, ["effect-raft", ...args], { RAFT_CLUSTER: "shop" })
    const nodes = ["--nodes", peers.replaceAll(/n\d=/g, "")]
    const place = (member: ProcessCluster.Member, first: number, last: number) =>
      Effect.forEach(Array.range(first, last), (order) => member.eventually("place", `${order}`))
    const expectTotals = (member: ProcessCluster.Member, count: number, sent: number) =>
      Effect.gen(function*() {
        const isIdle = (totals: unknown) => Object(totals).pending === 0
        const totals = yield* eventually("the queue is empty", member.eventually("status"), { until: isIdle })
        assert.deepStrictEqual(totals, { count, sent, pending: 0 })
      })

    // The orders 1 to 3 use the old handler, because a member still lacks the new one.
    Application.write(directory, { "Orders.js": withQueue(receiver.url) })
    for (const [index, member] of members.entries()) {
      yield* place(n1, index + 1, index + 1)
      yield* Effect.andThen(member.terminate, member.start())
    }
    yield* cli("wait", "--all", ...nodes)
    yield* place(n1, 4, 9)
    yield* expectTotals(n1, 9, 6)

    receiver.isAnswering = false
    yield* place(n1, 10, 18)
    const isRunning = (order: number) => requests.some((each) => each.order === order)
    yield* eventually("each group's first item is running", () => [10, 11, 12].every(isRunning))
    yield* cli("backup", "shop.backup", ...nodes)
    const holder = members.find(({ id }) => id === requests.at(-1)?.sender) ?? assert.fail("no member has sent an item")
    yield* holder.kill
    receiver.isAnswering = true
    const survivor = members.find((member) => member !== holder) ?? assert.fail("no member survives")
    yield* place(survivor, 19, 21)
    yield* expectTotals(survivor, 21, 18)
    for (const group of [0, 1, 2]) {
      const isInGroup = (order: number) => order % 3 === group
      const arrivals = Array.dedupeAdjacent(requests.map(({ order }) => order).filter(isInGroup))
      assert.deepStrictEqual(arrivals, Array.range(4, 21).filter(isInGroup))
    }

    // The backup has the orders 10 to 18 in its queue, and lacks 19 to 21, whose IDs the receiver has seen.
    yield* killAll
    yield* cli("restore", "shop.backup", "restored", "--cluster", "shop-2", "--members", peers)
    for (const { folder, id } of members) {
      rmSync(join(folder, "data"), { recursive: true })
      renameSync(join(directory, "restored", id), join(folder, "data"))
    }
    yield* startAll("shop-2")
    yield* place(n1, 22, 24)
    yield* expectTotals(n1, 24, 18)

    const ids = Array.range(4, 24).map((order) =>
      Array.dedupe(requests.filter((each) => each.order === order).map(({ id }) => id))
    )
    for (const ofOneOrder of ids) assert.lengthOf(ofOneOrder, 1, "an order's ID must not change")
    assert.deepStrictEqual(Array.dedupe(ids.flat()), ids.flat(), "two orders must not share an ID")
  }))

// In CI, other tests share the processors, and could cause an election with a short timeout.
it.live("`retry --all` clears all dead letters, with no election and no failed request", () =>
  Effect.flatMap(
    Installation.application,
    (directory) =>
      DeadLetters.retryAll(directory, Seeds.amount(100_000, 100_000, 2000), isComplete ? "1000 ms" : "3000 ms")
  ))
