/** Tests how the streams of a client share long-poll requests. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Latch, Logger } from "effect"
import { TestClock } from "effect/testing"
import * as Failover from "../../../../../src/internal/remote/client/failover.ts"
import type { BrowserTabs } from "../../../../../src/internal/remote/client/http/browserTabs.ts"
import * as LongPoll from "../../../../../src/internal/remote/client/http/longPoll.ts"
import {
  type AwaitAny,
  readRequest,
  shortWait,
  type Update,
  write
} from "../../../../../src/internal/remote/protocol/clientMessages.ts"

/**
 * A client that records its requests. The member responds immediately if `updates` has an entry, and otherwise after
 * `wait`.
 */
const start = Effect.fnUntraced(function*(page: { pause: number | undefined }) {
  const open: Array<AwaitAny> = []
  const requests: Array<AwaitAny> = []
  const shown = Latch.makeUnsafe()
  const updates = new Map<string, Update>()
  const endpoints: Failover.Endpoints = {
    members: () => ["n1"],
    request: (_, text) => {
      const request = readRequest(text)
      if (request === undefined || !("any" in request)) return assert.fail(text)
      const found = () =>
        request.any.flatMap((each, i) => {
          const update = updates.get("see" in each ? String(each.see[1]) : each.tell)
          return update === undefined ? [] : [[i, update] as const]
        })
      return Effect.gen(function*() {
        open.push(request)
        requests.push(request)
        if (found().length === 0 && request.wait > shortWait) yield* Effect.sleep(request.wait)
        return write({ any: found(), seen: 1 })
      }).pipe(Effect.ensuring(Effect.sync(() => open.splice(open.indexOf(request), 1))))
    }
  }
  const tab: BrowserTabs = {
    maxPolls: 1,
    delay: Effect.sync(() => page.pause),
    changed: shown.await,
    leave: Effect.void
  }
  const poll = yield* LongPoll.make(Failover.make(endpoints), Effect.succeed(tab))
  const see = (name: string, unlike = "x") =>
    Effect.forkChild(poll({ see: ["a", name, {}], unlike, wait: 10_000 }), { startImmediately: true })
  return { poll, requests, updates, open, see, shown }
})

const sizes = (recorded: Array<AwaitAny>) => recorded.splice(0).map(({ any }) => any.length)

describe("the streams of a client", () => {
  it.effect("are split across requests if they do not fit into one", () =>
    Effect.gen(function*() {
      const { requests, updates, open, see } = yield* start({ pause: undefined })
      const streams = yield* Effect.forEach(
        Array.from({ length: 600 }, (_, i) => String(i)),
        (name) => see(name)
      )
      yield* TestClock.adjust(10)
      assert.deepStrictEqual(sizes(requests), [256, 256, 88])
      assert.strictEqual(open.length, 0)
      updates.set("599", { outcomes: [{ ok: 1 }] })
      yield* TestClock.adjust(1000)
      assert.deepStrictEqual(sizes(requests), [256, 256, 88])
      assert.isDefined(streams[599]?.pollUnsafe())
      assert.isUndefined(streams[0]?.pollUnsafe())
    }))

  it.effect("keep no request open in a tab that may not long-poll, and poll again after a delay", () =>
    Effect.gen(function*() {
      const page: { pause: number | undefined } = { pause: 15_000 }
      const { requests, open, see, shown } = yield* start(page)
      yield* see("0")
      yield* TestClock.adjust(14_000)
      assert.deepStrictEqual([sizes(requests), open.length], [[1], 0])
      yield* TestClock.adjust(2000)
      assert.deepStrictEqual([sizes(requests), open.length], [[1], 0])
      // A new stream should get its first result immediately.
      yield* see("1", "")
      yield* TestClock.adjust(10)
      assert.deepStrictEqual(sizes(requests), [2])
      yield* TestClock.adjust(500)
      assert.deepStrictEqual(sizes(requests), [2, 2])
      page.pause = undefined
      yield* shown.release
      for (let iteration = 0; open.length === 0 && iteration < 10; iteration++) yield* TestClock.adjust(1)
      assert.strictEqual(open.length, 1)
    }))

  it.effect("stop polling when they have no consumers, and poll immediately for a new stream", () =>
    Effect.gen(function*() {
      const { requests, see } = yield* start({ pause: undefined })
      yield* Fiber.interrupt(yield* see("0"))
      yield* TestClock.adjust(20_000)
      requests.length = 0
      yield* TestClock.adjust(60_000)
      assert.deepStrictEqual(sizes(requests), [])
      yield* see("1")
      yield* TestClock.adjust(10)
      yield* see("2")
      yield* TestClock.adjust(10)
      assert.deepStrictEqual(sizes(requests), [1, 2])
    }))

  it.effect("cancel their request when the tab is hidden", () =>
    Effect.gen(function*() {
      const page: { pause: number | undefined } = { pause: undefined }
      const { open, see, shown } = yield* start(page)
      yield* see("0")
      yield* TestClock.adjust(10)
      assert.strictEqual(open.length, 1)
      page.pause = 15_000
      yield* shown.release
      for (let iteration = 0; open.length > 0 && iteration < 10; iteration++) yield* TestClock.adjust(1)
      assert.strictEqual(open.length, 0)
    }))

  it.effect("poll again quickly after a change", () =>
    Effect.gen(function*() {
      const { poll, requests, updates } = yield* start({ pause: 15_000 })
      const at = { origin: 1, term: 1, index: 1 }
      updates.set("a", { changes: [{ _tag: "Missed", at }], at })
      yield* Effect.forkChild(Effect.forever(poll({ tell: "a", wait: 10_000 })))
      yield* TestClock.adjust(1100)
      assert.deepStrictEqual(sizes(requests), [1, 1, 1, 1, 1])
    }))
})

it.effect("a poll leaves a silent member after a long outage, although streams keep joining", () =>
  Effect.gen(function*() {
    const silent = new Set(["n1", "n2"])
    let last = ""
    const failover = Failover.make({
      members: () => ["n1", "n2"],
      request: (member, _, { limit }) => {
        last = member
        const timedOut = { ...Failover.failureOf(member, "Silent", "silent", false), isTimeout: true }
        const response = write({ any: [[0, { outcomes: [{ ok: 1 }] }]], seen: 1 })
        return silent.has(member) ? Effect.delay(Effect.succeed(timedOut), limit) : Effect.succeed(response)
      }
    })
    const poll = yield* LongPoll.make(failover)
    const watch = poll({ see: ["a", "b", {}], unlike: "", wait: 10_000 })
    const first = yield* Effect.forkChild(watch)
    yield* TestClock.adjust(20_000)
    yield* Effect.forkChild(Effect.forever(Effect.delay(Effect.timeoutOption(watch, 1000), 500)))
    yield* TestClock.adjust(10_000)
    silent.delete(last === "n1" ? "n2" : "n1")
    yield* TestClock.adjust(60_000)
    assert.isDefined(first.pollUnsafe())
  }).pipe(Effect.provide(Logger.layer([]))))
