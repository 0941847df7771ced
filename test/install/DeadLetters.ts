/** Fills an outbox on three processes with dead letters, and retries them all while the members serve writes. */
import { assert } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { eventually } from "../fixtures/eventually.ts"
import * as Application from "../stacks/Application.ts"
import * as ProcessCluster from "./ProcessCluster.ts"

const groups = 1000

/** `Fill` is idempotent, so that the test can retry it. */
const main = `
import { RaftNode } from "@effect-raft/node"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Effect, Exit, Layer, References, Schedule, Schema } from "effect"
import { Outbox, Raft, Replicated } from "effect-raft"
import { createServer } from "node:http"
import { text } from "node:stream/consumers"

const Mails = Outbox.schema(Schema.Int)

class Orders extends Replicated.Service()("app/Orders", {
  state: Schema.Struct({ count: Schema.Int, writes: Schema.Int, mails: Mails }),
  commands: { Fill: Replicated.command({ payload: { last: Schema.Int } }), Write: Replicated.command({}) },
  queries: { Counts: Replicated.query({ success: Schema.Struct({ pending: Schema.Int, dead: Schema.Int }) }) }
}) {
  static layer = Orders.toLayer({ count: 0, writes: 0, mails: Outbox.empty(Mails) }, {
    Fill: (state, { last }) => {
      let { count, mails } = state
      while (count < last) mails = Outbox.add(mails, ++count, { group: String(count % ${groups}) })
      return [{ ...state, count, mails }, undefined]
    },
    Write: (state) => [{ ...state, writes: state.writes + 1 }, undefined],
    Counts: ({ mails }) => ({ pending: Outbox.counts(mails).pending, dead: Outbox.counts(mails).dead })
  })
}

const receiver = { isUp: false, last: new Map(), received: 0, overtaken: 0 }
const receive = (order) => {
  if (!receiver.isUp) return Effect.fail("down")
  const last = receiver.last.get(order % ${groups}) ?? 0
  if (order < last) receiver.overtaken++
  receiver.last.set(order % ${groups}, order)
  receiver.received++
  return Effect.void
}

// Each dead letter would log an error.
const sender = Outbox.layer({
  service: Orders,
  queue: "mails",
  execute: receive,
  retry: Schedule.recurs(0),
  concurrency: 500
}).pipe(Layer.provide(Layer.succeed(References.MinimumLogLevel, "None")))

Effect.gen(function*() {
  const [orders, raft] = [yield* Orders, yield* Raft.Raft]
  const routes = {
    "/fill": (last) => orders.Fill({ last: Number(last) }),
    "/write": () => orders.Write(),
    "/repair": () => Effect.sync(() => receiver.isUp = true),
    "/status": () =>
      Effect.map(
        Effect.all([orders.Counts(), raft.status]),
        ([counts, { term }]) => ({ ...counts, term, received: receiver.received, overtaken: receiver.overtaken })
      )
  }
  createServer(async (request, response) => {
    const exit = await Effect.runPromiseExit(routes[request.url](await text(request)))
    if (Exit.isSuccess(exit)) response.end(JSON.stringify(exit.value ?? null))
    else response.writeHead(503).end(String(exit.cause))
  }).listen(Number(process.env.PORT), "127.0.0.1")
  return yield* Effect.never
}).pipe(
  Effect.provide(Layer.provideMerge(sender, RaftNode.layer([Orders.layer], { directory: "data" }))),
  NodeRuntime.runMain
)
`

const { Int } = Schema
const Status = Schema.Struct({ pending: Int, dead: Int, term: Int, received: Int, overtaken: Int })

const statusOf = (member: ProcessCluster.Member) =>
  Effect.map(member.eventually("status"), Schema.decodeUnknownSync(Status))

/** `count` must be a multiple of 1,000. Returns how long the command and the deliveries took, in milliseconds. */
export const retryAll = Effect.fnUntraced(function*(directory: string, count: number, electionTimeout: string) {
  Application.write(directory, { "main.js": main })
  const { members, peers } = yield* ProcessCluster.start(directory, "shop", 3, {
    RAFT_ELECTION_TIMEOUT: electionTimeout
  })
  const [n1 = assert.fail("there is no member")] = members
  /** Each step has its own time limit, so that a large queue needs no longer one. */
  const drain = Effect.gen(function*() {
    for (let { pending } = yield* statusOf(n1); pending > 0;) {
      const before = pending
      const until = (status: typeof Status.Type) => status.pending < before
      pending = (yield* eventually("the queue shrinks", statusOf(n1), { until, every: 200 })).pending
    }
  })
  for (let last = groups; last <= count; last += groups) yield* n1.eventually("fill", `${last}`)
  yield* drain
  yield* Effect.forEach(members, (member) => member.eventually("repair"))
  const { dead, term } = yield* statusOf(n1)
  assert.strictEqual(dead, count)

  // A write is not retried, so one that fails ends the test.
  const writes = Effect.forEach(members, (member) => Effect.promise(() => member.request("write")))
  const clear = Effect.gen(function*() {
    const start = performance.now()
    const nodes = peers.replaceAll(/n\d=/g, "")
    const command = ["effect-raft", "retry", "app/Orders.mails", "--all", "--nodes", nodes] as const
    assert.include(yield* Application.run(directory, command, { RAFT_CLUSTER: "shop" }), `Retried ${count} failures`)
    const retried = performance.now() - start
    yield* drain
    return { retried, delivered: performance.now() - start }
  })
  const times = yield* Effect.raceFirst(clear, Effect.forever(Effect.delay(writes, 50)))

  const statuses = yield* Effect.forEach(members, statusOf)
  for (const status of statuses) assert.deepInclude(status, { pending: 0, dead: 0, overtaken: 0, term })
  assert.isAtLeast(statuses.reduce((sum, { received }) => sum + received, 0), count)
  return times
})
