/** Tests what a client asks, and what it remembers of the answers. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit } from "effect"
import { TestClock } from "effect/testing"
import type { CommandOutcome } from "../src/internal/commands/outcome.ts"
import * as Failover from "../src/internal/remote/client/failover.ts"
import {
  readRequest,
  type Request,
  type Response,
  type RunCommands,
  write
} from "../src/internal/remote/protocol/clientMessages.ts"
import { makeCommands } from "./ClientQueues.ts"

/** A client's commands, and the answers that it gets, one after the other. */
const make = Effect.fnUntraced(function*(
  answers: Array<Partial<Response> | Failover.Failure | undefined>,
  restorations = 0,
  refusal: CommandOutcome = "DidNotHappen"
) {
  const asked: Array<RunCommands> = []
  const exchange: Failover.Failover = {
    request: (request: Request, _patience, { onEnd, onSend } = {}) => {
      // A member of an earlier release does not open a session before the first command.
      if (!("do" in request) || request.do.length === 0) {
        return Effect.delay(Effect.succeed({ member: "n1", response: { seen: 1 } }), 1)
      }
      return Effect.delay(
        Effect.sync(() => {
          onSend?.()
          asked.push(request)
          const response = answers.shift() ?? Failover.failureOf("n1", "Silent", "silent", false)
          if ("unreachable" in response) {
            onEnd?.(response.isCertain ? "DidNotHappen" : "MayHaveHappened")
            return response
          }
          if (response.not !== undefined) onEnd?.(refusal)
          return { member: "n1", response: { seen: 1, ...response } }
        }),
        10
      )
    },
    ifRejected: refusal,
    isLeaderUnreachable: () => false,
    size: () => 1,
    seen: () => 1,
    restorations: () => restorations,
    unreachable: () => undefined
  }
  const ask = yield* makeCommands({ failover: exchange, requestTimeout: 1000 })
  const add = (amount: number) => Effect.forkChild(ask(["app/Counter", "Add", { amount }]), { startImmediately: true })
  return { add, asked }
})

describe("a client whose session is forgotten", () => {
  it.effect("begins a new one with what it had not sent before", () =>
    Effect.gen(function*() {
      const ok = { outcomes: [{ ok: 1 }], session: 5 }
      const { add, asked } = yield* make([ok, { not: "session" }, { ...ok, session: 9 }, ok])
      for (const amount of [1, 2, 3]) {
        const caller = yield* add(amount)
        yield* TestClock.adjust(30)
        assert.deepStrictEqual(caller.pollUnsafe(), Exit.succeed(1))
      }
      assert.deepStrictEqual(asked.map(({ first, session }) => [first, session]), [
        [1, undefined],
        [2, 5],
        [1, undefined],
        [2, 9]
      ])
      assert.deepStrictEqual(new Set(asked.map(({ key }) => key)).size, 2)
    }))

  it.effect("does not repeat what may have counted in the old one", () =>
    Effect.gen(function*() {
      const { add, asked } = yield* make([undefined, { not: "session" }])
      const caller = yield* add(1)
      yield* TestClock.adjust(100)
      assert.match(`${caller.pollUnsafe()}`, /Unknown/)
      assert.strictEqual(asked.length, 2)
    }))
})

it.effect("a member that refuses a command knows nothing of one that another member may have", () =>
  Effect.gen(function*() {
    const refusal = { outcomes: [{ busy: 100, reason: "it has too much to do" }] }
    const nothing = { not: "now" } as const
    for (
      const [answers, expected] of [
        [[refusal], /busy/i],
        [[undefined, refusal], /Unknown/],
        [[undefined, nothing, refusal], /Unknown/],
        [[undefined, { outcomes: [{ absent: "it runs another release" }] }], /Unknown/]
      ] as const
    ) {
      const { add } = yield* make([...answers])
      const caller = yield* add(1)
      yield* TestClock.adjust(100)
      assert.match(JSON.stringify(caller.pollUnsafe()), expected)
    }
  }))

it.effect("a command does not happen after its caller heard so, although an earlier one is sent again", () =>
  Effect.gen(function*() {
    const refusals = [
      { busy: 100, reason: "n3 does not know it" },
      { absent: "it runs another release" },
      { died: "no" }
    ]
    for (const refusal of refusals) {
      const { add, asked } = yield* make([
        { outcomes: [{ open: true }, refusal] },
        { outcomes: [{ ok: 1 }, { ok: 2 }] }
      ])
      const callers = [yield* add(1), yield* add(2)]
      yield* TestClock.adjust(100)
      const told = callers.map((caller) => caller.pollUnsafe()?._tag)
      assert.deepStrictEqual(told, ["Success", "Failure"])
      assert.deepStrictEqual(asked.map((request) => request.do.map(([, , payload]) => payload)), [
        [{ amount: 1 }, { amount: 2 }],
        // Without a payload, and without a name, it only keeps the number.
        [{ amount: 1 }, null]
      ])
    }
  }))

it.effect("a proxy may have sent a command to another member than the one that did nothing", () =>
  Effect.gen(function*() {
    const refusal = { outcomes: [{ busy: 100, reason: "it has too much to do" }] }
    const withdrawn = { outcomes: [{ busy: 100, reason: "it has too much to do", isWithdrawn: true as const }] }
    const nothing = Array.from({ length: 200 }, () => ({ not: "now" as const }))
    const refused = nothing.map(() => Failover.failureOf("n1", "Refused", "refused", true))
    for (
      const [answers, fate, expected] of [
        [nothing, "DidNotHappen", /NotLeader/],
        [nothing, "MayHaveHappened", /Unknown/],
        [[...nothing.slice(0, 1), ...refused], "MayHaveHappened", /Unknown/],
        [[refusal], "MayHaveHappened", /Unknown.*it has too much to do/],
        // The member knows that no other one has the command.
        [[{ not: "now" }, withdrawn], "MayHaveHappened", /busy/i]
      ] as const
    ) {
      const { add } = yield* make([...answers], 0, fate)
      const caller = yield* add(1)
      yield* TestClock.adjust(2000)
      assert.match(JSON.stringify(caller.pollUnsafe()), expected)
    }
  }))

it.effect("a restoration before the first command leaves no doubt about any", () =>
  Effect.gen(function*() {
    const { add, asked } = yield* make([{ outcomes: [{ ok: 1 }, { open: true }] }, { outcomes: [{ ok: 2 }] }], 1)
    const callers = [yield* add(1), yield* add(1)]
    yield* TestClock.adjust(100)
    assert.deepStrictEqual(asked.map((request) => request.do.length), [2, 1])
    assert.isTrue(callers.every((caller) => JSON.stringify(caller.pollUnsafe()).includes("Success")))
  }))

it.effect("a client asks for a state that is no older than what it has seen at any member", () =>
  Effect.gen(function*() {
    const seen = [10, 5, 12]
    const exchange = Failover.make({
      members: () => ["n1", "n2"],
      request: () => Effect.succeed(JSON.stringify({ seen: seen.shift() }))
    })
    const known: Array<number> = []
    for (let count = 0; count < 3; count++) {
      yield* exchange.request({ who: "members" }, 1000)
      known.push(exchange.seen())
    }
    assert.deepStrictEqual(known, [10, 10, 12])
  }))

/** A client of members that answer as the test says. */
const start = Effect.fnUntraced(function*(
  answer: (request: RunCommands, member: string) => Partial<Response> | Failover.Failure,
  { delay = 1, members = ["n1"], requestTimeout = 5000 } = {}
) {
  const asked: Array<string> = []
  const exchange = Failover.make({
    members: () => members,
    request: (member, text, { maySend, onSend }) =>
      Effect.gen(function*() {
        yield* Effect.sleep(delay)
        if (maySend?.() === false) return Failover.cancelled(member)
        onSend()
        const request = readRequest(text)
        if (request === undefined || !("do" in request)) return assert.fail(text)
        asked.push(`${member} ${request.do.length}`)
        const told = answer(request, member)
        return "unreachable" in told ? told : write({ origin: 7, seen: 1, ...told })
      })
  })
  const ask = yield* makeCommands({ failover: exchange, requestTimeout })
  return { add: Effect.forkChild(ask(["app/Counter", "Add", {}]), { startImmediately: true }), asked }
})

const accept = (request: RunCommands): Partial<Response> => ({
  outcomes: request.do.map(() => ({ ok: 1 })),
  session: 1
})

const refused = Failover.failureOf("n1", "Refused", "refused", true)

/** Lets time pass in steps, because each message on the way takes one. */
const pass = Effect.fnUntraced(function*(millis: number) {
  for (let time = 0; time < millis; time += 10) yield* TestClock.adjust(10)
})

describe("a client with commands", () => {
  it.effect("opens its session at another member if one is cut off from the cluster", () =>
    Effect.gen(function*() {
      const { add, asked } = yield* start((request, member) => member === "n1" ? { outcomes: [] } : accept(request), {
        members: ["n1", "n2"]
      })
      const caller = yield* add
      yield* pass(100)
      assert.deepStrictEqual(caller.pollUnsafe(), Exit.succeed(1))
      assert.deepStrictEqual(asked, ["n1 0", "n2 0", "n2 1"])
    }))

  it.effect("goes on behind one whose reply another member has", () =>
    Effect.gen(function*() {
      const { add } = yield* start(
        (request, member) => ({
          ...accept(request),
          ...(member === "n1" && { outcomes: [{ lost: true }, { ok: 2 }] })
        }),
        { members: ["n1", "n2"] }
      )
      const callers = [yield* add, yield* add]
      yield* pass(100)
      assert.deepStrictEqual(callers.map((caller) => caller.pollUnsafe()), [Exit.succeed(1), Exit.succeed(2)])
    }))

  it.effect("asks nobody while it has none", () =>
    Effect.gen(function*() {
      const { add, asked } = yield* start(accept)
      yield* add
      yield* pass(1000)
      assert.deepStrictEqual(asked, ["n1 0", "n1 1"])
    }))

  it.effect("does not wait longer for an answer because of an earlier outage", () =>
    Effect.gen(function*() {
      let refusals = Number.POSITIVE_INFINITY
      const { add } = yield* start((request) => refusals-- > 0 ? refused : accept(request))
      yield* add
      yield* pass(6000)
      refusals = 1
      const caller = yield* add
      yield* pass(100)
      assert.deepStrictEqual(caller.pollUnsafe(), Exit.succeed(1))
    }))

  it.effect("answers its callers again after an outage, also if each request takes long to leave", () =>
    Effect.gen(function*() {
      let isUp = false
      // For instance, each request gets a new token.
      const options = { delay: 50, requestTimeout: 300 }
      const { add } = yield* start((request) => isUp ? accept(request) : refused, options)
      const callers: Array<Effect.Success<typeof add>> = []
      for (let count = 0; count < 100; count++) {
        isUp = count > 40
        callers.push(yield* add)
        yield* TestClock.adjust(10)
      }
      assert.deepStrictEqual(
        callers.slice(60, 90).map((caller) => caller.pollUnsafe()?._tag),
        Array(30).fill("Success")
      )
    }))

  it.effect("says so if a server takes no request at all, however small", () =>
    Effect.gen(function*() {
      const { add, asked } = yield* start(() => ({ ...refused, isTooLarge: true }))
      const callers = [yield* add, yield* add]
      yield* pass(100)
      for (const caller of callers) assert.include(String(caller.pollUnsafe()), "the request is too large")
      assert.lengthOf(asked, 2)
    }))
})
