/** Tests how a member handles the long-poll requests of clients. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Schema } from "effect"
import { Fatal, NotLeader } from "effect-raft/RaftError"
import * as Replicated from "effect-raft/Replicated"
import { TestClock } from "effect/testing"
import { ChangeNotifier } from "../../../../src/internal/commands/changes/changeNotifier.ts"
import * as Operations from "../../../../src/internal/remote/protocol/payloadCodecs.ts"
import * as LongPollHandler from "../../../../src/internal/remote/server/longPollHandler.ts"
import { fittingUpdates } from "../../../../src/internal/remote/server/responseLimits.ts"
import { SentResults } from "../../../../src/internal/remote/server/sentResults.ts"
import { messageOf } from "../../../../src/internal/reporting/defects.ts"
import { type Rerun, RerunBatch } from "../../../../src/internal/service/definition/localQueries.ts"
import * as Registry from "../../../../src/internal/service/definition/registry.ts"
import { WatchScheduler } from "../../../../src/internal/service/watch/watchScheduler.ts"

class Counter extends Replicated.Service<Counter>()("app/Counter", {
  state: Schema.Int,
  commands: {},
  queries: { Total: Replicated.query({ success: Schema.NullOr(Schema.Int) }) }
}) {}

/** A member that has applied five entries and whose state is 7. */
const make = (runQuery: (feed: ChangeNotifier) => unknown = () => 7, isLeaderless = false) => {
  const described = Registry.find(Counter)
  const feed = new ChangeNotifier()
  const rerun: Rerun = (_query, last) => {
    const revision = feed.version
    return last.revision === revision ? last : { revision, value: runQuery(feed) }
  }
  const read = (query: unknown, bound?: { readonly consistency?: unknown; readonly maxAge?: unknown }) =>
    bound?.maxAge === 0 || (isLeaderless && bound?.consistency !== "stale")
      ? Effect.fail(new NotLeader({ leader: "n2" }))
      : Effect.sync(() => query instanceof RerunBatch ? query.run(rerun) : assert.fail())
  const options: LongPollHandler.Options = {
    report: messageOf,
    feed,
    polls: new Map(),
    sent: new SentResults(),
    applied: () => 5,
    watches: new WatchScheduler({ feed, read }),
    services: new Map([[described.id, {
      described: { ...described, changes: { feed, read: () => undefined } },
      ...Operations.of(described)
    }]])
  }
  const watch = (fields: object) =>
    LongPollHandler.one(options, { see: ["app/Counter", "Total", {}], seen: 0, wait: 1000, ...fields }, 1000)
  const poll = Effect.forkChild(
    LongPollHandler.any(options, { any: [{ tell: "app/Counter", wait: 1000 }], poll: "p", wait: 1000 }, 1000),
    { startImmediately: true }
  )
  return { options, poll, watch }
}

describe("a member that serves watches", () => {
  it.effect("judges a cursor that is ahead of it only after a read index", () =>
    Effect.gen(function*() {
      const request = { tell: "app/Counter", after: { origin: 0, term: 1, index: 9 }, wait: 0 }
      const { options } = make(undefined, true)
      options.feed.restored({ term: 1, index: 5 }, [])
      assert.deepInclude(yield* LongPollHandler.one(options, request, 0), { not: "leader" })
    }))

  it.effect("needs a read index only for a first result, or if the client has seen a newer state", () =>
    Effect.gen(function*() {
      const { watch } = make(undefined, true)
      assert.deepInclude(yield* watch({ unlike: "", seen: 5, consistency: "stale" }), { outcomes: [{ ok: 7 }] })
      assert.deepInclude(yield* watch({ unlike: "x", seen: 5 }), { outcomes: [{ ok: 7 }] })
      assert.deepInclude(yield* watch({ unlike: "", seen: 6, consistency: "stale" }), { not: "leader" })
      assert.deepInclude(yield* watch({ unlike: "", seen: 5 }), { not: "leader" })
      assert.deepInclude(yield* watch({ unlike: "", seen: 5, consistency: "stale", maxAge: 0 }), { not: "leader" })
      assert.deepInclude(yield* watch({ unlike: "x", seen: 0 }), { not: "leader" })
    }))

  it.effect("takes a read index if its state is too old for a watch's bound", () =>
    Effect.gen(function*() {
      assert.deepInclude(yield* make().watch({ unlike: "", consistency: "stale", maxAge: 0 }), {
        outcomes: [{ ok: 7 }]
      })
    }))

  it.effect("reports the position of a quiet change stream with the update of a watch", () =>
    Effect.gen(function*() {
      const { options } = make()
      const see = { see: ["app/Counter", "Total", {}], unlike: "", seen: 5, wait: 1000 } as const
      const { any } = yield* LongPollHandler.any(options, { any: [{ tell: "app/Counter", wait: 1000 }, see] }, 1000)
      assert.deepStrictEqual(any?.[0], [0, { changes: [], at: { origin: 0, term: 0, index: 0 } }])
    }))

  it.effect("sends a change even if it restores a result that the client was spared", () =>
    Effect.gen(function*() {
      const { options } = make()
      const { feed } = options
      const rerun: Rerun = () => ({ revision: feed.version, asOf: 5, value: 7 })
      const read = (query: unknown) => Effect.sync(() => query instanceof RerunBatch ? query.run(rerun) : assert.fail())
      const watches = new WatchScheduler({ feed, read })
      const see = { see: ["app/Counter", "Total", {}], unlike: "x", asOf: 5, seen: 5, wait: 1000 } as const
      const poll = yield* Effect.forkChild(LongPollHandler.one({ ...options, watches }, see, 1000))
      yield* TestClock.adjust(100)
      assert.isUndefined(poll.pollUnsafe())
      feed.restored({ term: 1, index: 5 }, [])
      assert.deepInclude(yield* Fiber.join(poll), { outcomes: [{ ok: 7 }] })
    }))

  it.effect("reports why a query has no result", () =>
    Effect.gen(function*() {
      const died = (text: string) => ({ outcomes: [{ died: text }] })
      const { watch } = make(() => {
        throw new Error("the query failed")
      })
      assert.deepStrictEqual(yield* watch({ unlike: "" }), died("the query failed"))
      const later = yield* watch({ see: ["app/Counter", "Later", {}], unlike: "" })
      assert.deepStrictEqual(later, { outcomes: [{ absent: "this member has no query app/Counter.Later" }] })
    }))

  it.effect("distinguishes results even if half of their hash collides", () =>
    Effect.gen(function*() {
      for (const [before, after] of [[1_562_789, 1_779_192], [1_306_998, 1_330_520], [7, null]]) {
        const { hash } = yield* make(() => before).watch({ unlike: "" })
        assert.deepInclude(yield* make(() => after).watch({ unlike: hash }), { outcomes: [{ ok: after }] })
      }
    }))

  it.effect("sends no update if a result differs only because time has passed", () =>
    Effect.gen(function*() {
      const { options } = make()
      let now = 0
      let revision = 1
      const rerun: Rerun = (_query, last) => last.revision === revision ? last : { revision, value: ++now }
      const read = (query: unknown) => Effect.sync(() => query instanceof RerunBatch ? query.run(rerun) : assert.fail())
      const watches = new WatchScheduler({ feed: options.feed, read })
      const request = (unlike: string) =>
        LongPollHandler.one(
          { ...options, watches },
          { see: ["app/Counter", "Total", {}], seen: 0, wait: 9, unlike },
          9
        )
      const others = (index: number) => options.feed.restored({ term: 1, index }, [])
      const { hash = "" } = yield* request("")
      // Commands of other services are applied.
      others(6)
      const second = yield* request("")
      assert.notStrictEqual(second.hash, hash)
      for (const known of [hash, second.hash ?? ""]) {
        others(7)
        const waiting = yield* Effect.forkChild(request(known), { startImmediately: true })
        yield* TestClock.adjust(10)
        assert.deepStrictEqual(yield* Fiber.join(waiting), { outcomes: [{ open: true }] })
      }
      revision++
      others(8)
      assert.property(yield* request(hash), "hash")
    }))

  it.effect("detects a change that is applied while the query runs", () =>
    Effect.gen(function*() {
      let total = 7
      const { watch } = make((feed) => {
        if (total === 7) feed.restored({ term: 1, index: 6 }, [])
        return total++
      })
      const { hash } = yield* watch({ unlike: "" })
      total = 7
      assert.deepInclude(yield* watch({ unlike: hash }), { outcomes: [{ ok: 8 }] })
    }))

  it.effect("runs a query once for all watchers", () =>
    Effect.gen(function*() {
      let [runs, total] = [0, 7]
      const { options, watch } = make(() => {
        runs++
        return total
      })
      const { hash } = yield* watch({ unlike: "" })
      const all = Array.from({ length: 50 }, () => watch({ unlike: hash }))
      const watching = yield* Effect.forkChild(Effect.all(all, { concurrency: "unbounded" }), {
        startImmediately: true
      })
      yield* TestClock.adjust(1)
      total = 8
      options.feed.restored({ term: 1, index: 6 }, [])
      yield* TestClock.adjust(1)
      const responses = yield* Fiber.join(watching)
      assert.deepStrictEqual(
        new Set(responses.map(({ outcomes }) => JSON.stringify(outcomes))),
        new Set(["[{\"ok\":8}]"])
      )
      yield* Effect.all(Array.from({ length: 50 }, () => watch({ unlike: "" })), { concurrency: "unbounded" })
      assert.strictEqual(runs, 2)
    }))

  it.effect("reruns a query when cluster time may have changed, even if the state has not", () =>
    Effect.gen(function*() {
      let now = 1
      const feed = new ChangeNotifier()
      const rerun: Rerun = (_query, last) => last.revision === 0 ? last : { revision: 0, value: now }
      const read = (query: unknown) => Effect.sync(() => query instanceof RerunBatch ? query.run(rerun) : assert.fail())
      const watches = new WatchScheduler({ feed, read })
      const request = watches.first({ tag: "Time", payload: {} }, {})
      assert.strictEqual((yield* request).value, 1)
      now = 2
      // A log entry advances cluster time.
      feed.restored({ term: 1, index: 6 }, [])
      assert.strictEqual((yield* request).value, 2)
    }))

  it.effect("limits the cache of large query results", () =>
    Effect.gen(function*() {
      let runs = 0
      const feed = new ChangeNotifier()
      const rerun: Rerun = (_query, last) =>
        last.revision === 0 ? last : { revision: 0, value: `${runs++}`.padEnd(2 ** 20) }
      const read = (query: unknown) => Effect.sync(() => query instanceof RerunBatch ? query.run(rerun) : assert.fail())
      const watches = new WatchScheduler({ feed, read })
      const request = (payload: number) => watches.first({ tag: "Page", payload }, {})
      yield* Effect.all([request(0), request(0), request(1), request(0)])
      assert.strictEqual(runs, 2)
      for (let payload = 2; payload < 18; payload++) yield* request(payload)
      yield* request(0)
      assert.strictEqual(runs, 19)
    }))

  it.effect("turns away clients when it stops", () =>
    Effect.gen(function*() {
      const { options } = make()
      const next = (tell: string) => LongPollHandler.one(options, { tell, wait: 1000 }, 1000)
      options.feed.stop(new Fatal({ reason: "Stopped", cause: undefined }))
      assert.deepStrictEqual(yield* next("app/Counter"), { not: "now" })
    }))

  it.effect("holds only the latest request of each client, and releases it afterwards", () =>
    Effect.gen(function*() {
      const { options, poll } = make()
      const first = yield* poll
      const second = yield* poll
      yield* TestClock.adjust(1)
      assert.isDefined(first.pollUnsafe())
      assert.isUndefined(second.pollUnsafe())
      const third = yield* poll
      yield* TestClock.adjust(1)
      assert.isDefined(second.pollUnsafe())
      yield* Fiber.interrupt(third)
      assert.strictEqual(options.polls.size, 0)
    }))

  it.effect("responds immediately to a short poll, and includes only updates", () =>
    Effect.gen(function*() {
      const { options, watch } = make()
      const { hash = "" } = yield* watch({ unlike: "" })
      const see = (unlike: string) => ({ see: ["app/Counter", "Total", {}] as const, seen: 0, wait: 500, unlike })
      const any = [see(hash), see(""), { tell: "app/Counter", wait: 500 }]
      assert.deepStrictEqual(yield* LongPollHandler.any(options, { any, poll: "p", wait: 500 }, 500), {
        any: [[1, { outcomes: [{ ok: 7 }], hash }], [2, { changes: [], at: { origin: 0, term: 0, index: 0 } }]]
      })
    }))
})

it("selects all small updates and the leading large ones, and keeps their order for truncation", () => {
  const large = "x".repeat(400_000)
  const selected = fittingUpdates(["a", large, large, large, large, "b"])
  assert.deepStrictEqual(selected.map(({ length }) => length), [1, 400_000, 400_000, 1])
})
