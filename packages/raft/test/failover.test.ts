/** Tests how a client chooses the member that it asks, and what it concludes from what it hears. */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Duration, Effect, Fiber, Logger } from "effect"
import type { Unreachable } from "effect-raft/RaftError"
import { TestClock } from "effect/testing"
import * as Failover from "../src/internal/remote/client/failover.ts"
import { RetryPolicy } from "../src/internal/remote/client/retryPolicy.ts"
import type { Outcome, Response, RunQueries } from "../src/internal/remote/protocol/clientMessages.ts"
import { settle } from "./VirtualTime.ts"

type Answer = Partial<Response> | Failover.Failure | string

const fail = (reason: Unreachable["reason"], fields: Partial<Failover.Failure> = {}): Failover.Failure => ({
  ...Failover.failureOf("a member", reason, reason, true),
  ...fields
})

/** A client of members that answer as the test says. */
const make = (answerOf: (member: string) => Answer, endpoints: Partial<Failover.Endpoints> = {}) => {
  const asked: Array<string> = []
  const known: Array<number | undefined> = []
  const given: Array<Failover.Attempt> = []
  const exchange = Failover.make({
    members: () => ["n1", "n2", "n3"],
    request: (member, request, attempt) =>
      Effect.sync(() => {
        given.push(attempt)
        attempt.onSend()
        asked.push(member)
        known.push(JSON.parse(request).knows)
        const answer = answerOf(member)
        return typeof answer === "string" || "unreachable" in answer ? answer : JSON.stringify({ seen: 1, ...answer })
      }),
    ...endpoints
  })
  const attempts = new RetryPolicy()
  const query: RunQueries = { see: ["app/Counter", "Total", {}], seen: 0, wait: 1000 }
  /** Asks once, and lets the pause pass. */
  const ask = (fields: Partial<RunQueries> = {}, patience = 5000) =>
    settle(exchange.request({ ...query, ...fields }, patience, { attempts }), 10)
  return { ask, asked, attempts, exchange, given, known, query }
}

describe("a client", () => {
  it.effect("asks less and less often while no member answers", () =>
    Effect.gen(function*() {
      for (const answer of [fail("Refused"), { not: "now" } as const]) {
        let isUp = false
        const { ask, asked, attempts, exchange, query } = make(() => isUp ? {} : answer)
        const asking = yield* Effect.forkChild(Effect.forever(exchange.request(query, 120_000, { attempts })), {
          startImmediately: true
        })
        yield* TestClock.adjust("1 minute")
        asked.length = 0
        yield* TestClock.adjust("10 seconds")
        assert.isBelow(asked.length, 10)
        yield* Fiber.interrupt(asking)
        // After an answer the pauses begin anew.
        isUp = true
        yield* ask()
        isUp = false
        const [pause] = yield* Effect.timed(ask())
        assert.isBelow(Duration.toMillis(pause), 100)
      }
    }))

  it.effect("pauses only shortly until it has asked all members", () =>
    Effect.gen(function*() {
      const members = Array.from({ length: 10 }, (_, place) => `n${place}`)
      const { ask, asked } = make((member) => member === "n9" ? {} : fail("Refused"), { members: () => members })
      yield* Effect.forEach(members, () => ask())
      assert.deepStrictEqual(asked, members)
      assert.isAtMost(yield* Clock.currentTimeMillis, 400)
    }))

  it.effect("does not let a caller wait longer than a quarter of what it has left, unless a member wants that", () =>
    Effect.gen(function*() {
      for (const [pause, least, most] of [[undefined, 1000, 1010], [3000, 3000, 3010], [60_000, 4000, 4010]] as const) {
        const { exchange } = make(() => fail("Refused", pause === undefined ? {} : { pause }))
        const attempts = new RetryPolicy()
        for (let count = 0; count < 30; count++) attempts.failed({})
        const asking = yield* Effect.forkChild(exchange.request({ who: "members" }, 4000, { attempts }), {
          startImmediately: true
        })
        let waited = 0
        for (; asking.pollUnsafe() === undefined; waited += 10) yield* TestClock.adjust(10)
        assert.isAtLeast(waited, least)
        assert.isAtMost(waited, most)
      }
    }))

  it.effect("stops asking once all members refuse it", () =>
    Effect.gen(function*() {
      const denied = fail("Secret", { isDenied: true })
      const answers = [denied, fail("Refused"), denied, denied, denied]
      const { ask, asked } = make(() => answers.shift() ?? assert.fail())
      while (answers.length > 1) assert.notProperty(yield* ask(), "isFinal")
      assert.deepInclude(yield* ask(), { isFinal: true })
      assert.deepStrictEqual(asked, ["n1", "n2", "n3", "n1", "n2"])
    }))

  it.effect("begins again with the members that the program has given when all others are gone", () =>
    Effect.gen(function*() {
      const learnt: Array<string> = []
      const { ask, asked } = make(
        (member) => member === "n0" ? { members: [{ id: "n7", address: "g" }] } : fail("Absent"),
        {
          configured: ["n00", "n0"],
          updateMembers: (members) => void learnt.push(...members.map(({ id }) => id))
        }
      )
      while (Failover.isFailure(yield* ask()));
      assert.deepStrictEqual(asked, ["n1", "n2", "n3", "n00", "n0"])
      assert.deepStrictEqual(learnt, ["n7"])
    }))

  it.effect("goes on with the leader, if it knows that one, and with the next member once the leader fails", () =>
    Effect.gen(function*() {
      let leader = "n9"
      const { ask, asked, exchange, query } = make((member) => member === "n3" ? fail("Absent") : { leader }, {
        configured: ["n0"]
      })
      yield* ask()
      leader = "n3"
      yield* ask()
      yield* exchange.request(query, 5000, { excluded: new Set(["n3", "n1"]) })
      yield* ask()
      yield* ask()
      assert.deepStrictEqual(asked, ["n1", "n1", "n2", "n3", "n1"])
    }))

  it.effect("stays with another member if it cannot reach the leader, until it can", () =>
    Effect.gen(function*() {
      let isUp = false
      const { ask, asked, exchange } = make((member) =>
        member === "n1" && !isUp ? fail("Silent") : { leader: "n1", outcomes: [{ ok: 1 }] }
      )
      const query = () => Effect.forEach([1, 2, 3], () => ask())
      yield* query()
      assert.deepStrictEqual([asked.splice(0), exchange.isLeaderUnreachable()], [["n1", "n2", "n2"], true])
      const probe = exchange.request({ who: "members" }, 5000, { isProbe: true })
      assert.property(yield* probe, "unreachable")
      yield* query()
      assert.deepStrictEqual(asked.splice(0), ["n1", "n2", "n2", "n2"])
      isUp = true
      yield* probe
      yield* query()
      assert.deepStrictEqual([asked, exchange.isLeaderUnreachable()], [["n1", "n1", "n1", "n1"], false])
    }))

  it.effect("comes back to a member that has failed once those that were well have failed, too", () =>
    Effect.gen(function*() {
      const down = new Set(["n1"])
      const { ask, asked } = make((member) => down.has(member) ? fail("Absent") : {})
      yield* Effect.forEach([1, 2], () => ask())
      down.add("n2").add("n3").delete("n1")
      yield* Effect.forEach([1, 2, 3, 4], () => ask())
      assert.deepStrictEqual(asked, ["n1", "n2", "n2", "n3", "n1", "n1"])
    }))

  it.effect("asks the same member again, unless its answer does not help", () =>
    Effect.gen(function*() {
      const cases: ReadonlyArray<readonly [next: string, Partial<Response>]> = [
        ["n1", { outcomes: [{ ok: 1 }] }],
        ["n1", { members: [{ id: "n1", address: "" }] }],
        ["n2", { members: [{ id: "n2", address: "" }] }],
        ["n2", { outcomes: [{ open: true }] }],
        ["n2", { outcomes: [{ absent: "this member has no query app/Counter.Total" }] }],
        // A member of an earlier release.
        ["n2", { outcomes: [{ died: "this member has no query app/Counter.Total" }] }],
        ["n2", { not: "leader" }],
        ["n2", { not: "now", leader: "n1", detail: "it still applies its log" }]
      ]
      for (const [next, answer] of cases) {
        const { ask, asked, exchange } = make((member) => member === "n1" ? answer : {})
        yield* ask()
        assert.strictEqual(exchange.unreachable()?.detail, answer.detail)
        yield* ask()
        assert.deepStrictEqual(asked, ["n1", next], JSON.stringify(answer))
      }
    }))

  it.effect("gives a member more time to wait and to read, and no more than the caller has", () =>
    Effect.gen(function*() {
      const { ask, exchange, given } = make(() => ({}))
      yield* ask({ wait: 1000 })
      yield* ask({ see: ["app/Counter", "Total", "x".repeat(64_000)], wait: 1000 })
      yield* ask({ wait: 1000 }, 300)
      yield* exchange.request({ who: "members" }, 5000)
      const limits = given.map(({ connect, limit }) => [connect, Math.floor(limit / 100) * 100])
      assert.deepStrictEqual(limits, [[500, 1500], [500, 2500], [300, 300], [500, 500]])
    }))

  it.effect("knows at once what a pause would not help", () =>
    Effect.gen(function*() {
      const answers = [
        ["isWithdrawn", Failover.cancelled("n1")],
        ["isTooLarge", fail("Refused", { isTooLarge: true })],
        ["response", { not: "session" }]
      ] as const
      for (const [field, answer] of answers) {
        const { asked, exchange, query } = make(() => answer, { hasProxies: true })
        const seen: Array<string> = []
        const ask = exchange.request(query, 5000, { onEnd: (fate) => void seen.push(fate) })
        // Without any time.
        assert.property(yield* ask, field)
        yield* ask
        assert.deepStrictEqual([asked, seen], [["n1", "n1"], ["DidNotHappen", "DidNotHappen"]])
      }
    }))

  it.effect("says that it knows no member, or that a member knows no such request", () =>
    Effect.gen(function*() {
      const alone = yield* make(() => ({}), { members: () => [] }).ask()
      assert.deepInclude(alone, { isCertain: true })
      assert.include(JSON.stringify(alone), "no member is known")
      for (
        const [detail, expected] of [["what?", "what?"], [undefined, "it does not understand the request"]] as const
      ) {
        const { ask, exchange } = make(() => ({ not: "understood", ...(detail !== undefined && { detail }) }))
        assert.deepInclude(yield* ask(), { isCertain: true })
        assert.strictEqual(exchange.unreachable()?.detail, expected)
        // Members of earlier releases do not know this one, and its sender has another way.
        const polling = yield* Effect.forkChild(exchange.request({ any: [], poll: "p", wait: 0 }, 5000))
        yield* TestClock.adjust("5 seconds")
        assert.property(yield* Fiber.join(polling), "response")
      }
    }))

  it.effect("says which list of members it has, and keeps the newest one", () =>
    Effect.gen(function*() {
      const learnt: Array<string> = []
      const lists: Array<Answer> = [["b", 5], ["a", 3], ["c", 8]].map(([id, membersAt]) => ({
        members: [{ id: String(id), address: "" }],
        membersAt: Number(membersAt),
        origin: 7
      }))
      const answers = [...lists, { origin: 7 }, { origin: 8 }, ...lists.slice(0, 1)]
      const { ask, known } = make(() => answers.shift() ?? {}, {
        updateMembers: (members) => void learnt.push(...members.map(({ id }) => id))
      })
      for (let count = 0; count < 7; count++) yield* ask()
      assert.deepStrictEqual(learnt, ["b", "c", "b"])
      // The last ones were asked after a restoration, which begins a new log.
      assert.deepStrictEqual(known, [undefined, 5, 5, 8, 8, undefined, 5])
    }))

  it.effect("cannot rule out that a member without a leader has passed a command on before", () =>
    Effect.gen(function*() {
      for (const [not, expected] of [["leader", "MayHave"], ["now", "DidNot"], ["session", "DidNot"]] as const) {
        const { exchange } = make(() => ({ not }))
        let heard: string | undefined
        const onEnd = (fate: string) => void (heard = fate)
        yield* Effect.forkChild(exchange.request({ who: "members" }, 1000, { onEnd }), { startImmediately: true })
        yield* TestClock.adjust(2000)
        assert.include(heard, expected, not)
      }
    }))

  it.effect("takes a request back that a member refuses, unless a proxy may have sent it to others, too", () =>
    Effect.gen(function*() {
      for (const endpoints of [{}, { hasProxies: true }] as const) {
        const { exchange } = make(() => ({ not: "now" }), endpoints)
        const seen: Array<string> = []
        const asking = exchange.request({ do: [], key: "", first: 1, wait: 0 }, 1000, {
          onSend: () => void seen.push("left"),
          onEnd: (fate) => void seen.push(fate)
        })
        yield* Effect.forkChild(asking, { startImmediately: true })
        yield* TestClock.adjust("1 second")
        assert.deepStrictEqual(seen, ["left", "hasProxies" in endpoints ? "MayHaveHappened" : "DidNotHappen"])
      }
    }))

  it.effect("says that something else answers at an address", () =>
    Effect.gen(function*() {
      const { ask, exchange } = make(() => "<!doctype html>")
      assert.deepInclude(yield* ask(), { isCertain: false })
      assert.strictEqual(exchange.unreachable()?.reason, "Version")
    }))

  it.effect("logs each reason once, until that member has answered", () =>
    Effect.gen(function*() {
      const lines: Array<string> = []
      const logger = Logger.make(({ message }) => void lines.push(String(message).slice(0, 2)))
      const up = new Set(["n3"])
      const { ask } = make((member) => up.has(member) ? { not: "now" } : Failover.failureOf(member, "Absent", "", true))
      const outage = Effect.forEach(Array.from({ length: 9 }), () => ask())
      yield* Effect.gen(function*() {
        yield* outage
        assert.deepStrictEqual(lines, ["n1", "n2"])
        up.add("n1")
        yield* outage
        up.delete("n1")
        yield* outage
        assert.deepStrictEqual(lines, ["n1", "n2", "n1"])
      }).pipe(Effect.provide(Logger.layer([logger])))
    }))

  it.effect("fails as without a log if the logger throws", () =>
    Effect.gen(function*() {
      const full = Logger.make(() => {
        throw new Error("ENOSPC: no space left on device")
      })
      const { ask } = make(() => fail("Refused"))
      assert.deepStrictEqual(
        yield* Effect.provide(ask(), Logger.layer([full])),
        yield* make(() => fail("Refused")).ask()
      )
    }))
})

describe("a client of a cluster that was restored", () => {
  it.effect("forgets how far the log was", () =>
    Effect.gen(function*() {
      let answer: Answer = { origin: 7, seen: 90 }
      const { ask, exchange } = make(() => answer)
      yield* ask()
      assert.deepStrictEqual([exchange.seen(), exchange.restorations()], [90, 0])
      // A member that starts does not know its cluster yet.
      answer = { origin: 0, seen: 0 }
      yield* ask()
      assert.deepStrictEqual([exchange.seen(), exchange.restorations()], [90, 0])
      answer = { origin: 8, seen: 5 }
      yield* ask()
      assert.deepStrictEqual([exchange.seen(), exchange.restorations()], [5, 1])
    }))

  it.effect("notices it by a linearizable answer if the members do not name their cluster", () =>
    Effect.gen(function*() {
      let outcomes: ReadonlyArray<Outcome> = [{ open: true }]
      const { ask, exchange } = make(() => ({ outcomes, seen: 5 }))
      // A member that is cut off has no answer, and is behind.
      yield* ask({ seen: 90 })
      outcomes = [{ ok: 1 }]
      yield* ask({ seen: 90, consistency: "stale" })
      yield* ask({ seen: 5 })
      assert.strictEqual(exchange.restorations(), 0)
      yield* ask({ seen: 90 })
      assert.strictEqual(exchange.restorations(), 1)
    }))
})
