/** Tests how the streams of a client share its requests. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Latch } from "effect"
import { TestClock } from "effect/testing"
import type { BrowserTabs } from "../src/internal/remote/client/browserTabs.ts"
import * as Failover from "../src/internal/remote/client/failover.ts"
import * as LongPoll from "../src/internal/remote/client/longPoll.ts"
import {
  type AwaitAny,
  type Update,
  readRequest,
  shortWait,
  write
} from "../src/internal/remote/protocol/clientMessages.ts"

/** A client whose requests can be seen. Its member answers when `news` says so, and otherwise after `wait`. */
const start = Effect.fnUntraced(function*(page: { pause: number | undefined }) {
  const open: Array<AwaitAny> = []
  const asked: Array<AwaitAny> = []
  const shown = Latch.makeUnsafe()
  const news = new Map<string, Update>()
  const endpoints: Failover.Endpoints = {
    members: () => ["n1"],
    request: (_, text) => {
      const request = readRequest(text)
      if (request === undefined || !("any" in request)) return assert.fail(text)
      const found = () =>
        request.any.flatMap((each, place) => {
          const told = news.get("see" in each ? String(each.see[1]) : each.tell)
          return told === undefined ? [] : [[place, told] as const]
        })
      return Effect.gen(function*() {
        open.push(request)
        asked.push(request)
        if (found().length === 0 && request.wait > shortWait) yield* Effect.sleep(request.wait)
        return write({ any: found(), seen: 1 })
      }).pipe(Effect.ensuring(Effect.sync(() => open.splice(open.indexOf(request), 1))))
    }
  }
  const tab: BrowserTabs = { delay: Effect.sync(() => page.pause), changed: shown.await, leave: Effect.void }
  const ask = yield* LongPoll.make(Failover.make(endpoints), Effect.succeed(tab))
  const see = (name: string, unlike = "x") =>
    Effect.forkChild(ask({ see: ["a", name, {}], unlike, wait: 10_000 }), { startImmediately: true })
  return { ask, asked, news, open, see, shown }
})

const sizes = (requests: Array<AwaitAny>) => requests.splice(0).map(({ any }) => any.length)

describe("the streams of a client", () => {
  it.effect("share their requests if there are more than fit into one", () =>
    Effect.gen(function*() {
      const { asked, news, open, see } = yield* start({ pause: undefined })
      const streams = yield* Effect.forEach(
        Array.from({ length: 600 }, (_, place) => String(place)),
        (name) => see(name)
      )
      yield* TestClock.adjust(10)
      assert.deepStrictEqual(sizes(asked), [256, 256, 88])
      assert.strictEqual(open.length, 0)
      news.set("599", { outcomes: [{ ok: 1 }] })
      yield* TestClock.adjust(1000)
      assert.deepStrictEqual(sizes(asked), [256, 256, 88])
      assert.isDefined(streams[599]?.pollUnsafe())
      assert.isUndefined(streams[0]?.pollUnsafe())
    }))

  it.effect("keep no request open in a tab that may not, and ask again after a pause", () =>
    Effect.gen(function*() {
      const page: { pause: number | undefined } = { pause: 15_000 }
      const { asked, open, see, shown } = yield* start(page)
      yield* see("0")
      yield* TestClock.adjust(14_000)
      assert.deepStrictEqual([sizes(asked), open.length], [[1], 0])
      yield* TestClock.adjust(2000)
      assert.deepStrictEqual([sizes(asked), open.length], [[1], 0])
      // A new stream should get its first answer at once.
      yield* see("1", "")
      yield* TestClock.adjust(10)
      assert.deepStrictEqual(sizes(asked), [2])
      yield* TestClock.adjust(500)
      assert.deepStrictEqual(sizes(asked), [2, 2])
      page.pause = undefined
      yield* shown.release
      for (let turn = 0; open.length === 0 && turn < 10; turn++) yield* TestClock.adjust(1)
      assert.strictEqual(open.length, 1)
    }))

  it.effect("ask for nothing once nobody reads them, and at once for a new one", () =>
    Effect.gen(function*() {
      const { asked, see } = yield* start({ pause: undefined })
      yield* Fiber.interrupt(yield* see("0"))
      yield* TestClock.adjust(20_000)
      asked.length = 0
      yield* TestClock.adjust(60_000)
      assert.deepStrictEqual(sizes(asked), [])
      yield* see("1")
      yield* TestClock.adjust(10)
      yield* see("2")
      yield* TestClock.adjust(10)
      assert.deepStrictEqual(sizes(asked), [1, 2])
    }))

  it.effect("give up their request when the tab is hidden", () =>
    Effect.gen(function*() {
      const page: { pause: number | undefined } = { pause: undefined }
      const { open, see, shown } = yield* start(page)
      yield* see("0")
      yield* TestClock.adjust(10)
      assert.strictEqual(open.length, 1)
      page.pause = 15_000
      yield* shown.release
      for (let turn = 0; open.length > 0 && turn < 10; turn++) yield* TestClock.adjust(1)
      assert.strictEqual(open.length, 0)
    }))

  it.effect("soon hear of further changes", () =>
    Effect.gen(function*() {
      const { ask, asked, news } = yield* start({ pause: 15_000 })
      const at = { origin: 1, term: 1, index: 1 }
      news.set("a", { changes: [{ _tag: "Missed", at }], at })
      yield* Effect.forkChild(Effect.forever(ask({ tell: "a", wait: 10_000 })))
      yield* TestClock.adjust(1100)
      assert.deepStrictEqual(sizes(asked), [1, 1, 1, 1, 1])
    }))
})
