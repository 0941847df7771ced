/** Tests how a remote client selects the member to contact, and how it interprets the responses. */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Duration, Effect, Fiber, Logger } from "effect"
import type { Unreachable } from "effect-raft/RaftError"
import { TestClock } from "effect/testing"
import { settle } from "../../../../../../test/fixtures/VirtualTime.ts"
import * as Failover from "../../../../src/internal/remote/client/failover.ts"
import { RetryPolicy } from "../../../../src/internal/remote/client/retryPolicy.ts"
import type { Outcome, Response, RunQueries } from "../../../../src/internal/remote/protocol/clientMessages.ts"

type Reply = Partial<Response> | Failover.Failure | string

const fail = (reason: Unreachable["reason"], fields: Partial<Failover.Failure> = {}): Failover.Failure => ({
  ...Failover.failureOf("a member", reason, reason, true),
  ...fields
})

/** A client whose members respond with the result of `respond`. */
const make = (respond: (member: string) => Reply, endpoints: Partial<Failover.Endpoints> = {}) => {
  const contacted: Array<string> = []
  const known: Array<number | undefined> = []
  const sent: Array<Failover.Attempt> = []
  const failover = Failover.make({
    members: () => ["n1", "n2", "n3"],
    request: (member, request, attempt) =>
      Effect.sync(() => {
        sent.push(attempt)
        attempt.onSend()
        contacted.push(member)
        known.push(JSON.parse(request).knows)
        const reply = respond(member)
        return typeof reply === "string" || "unreachable" in reply ? reply : JSON.stringify({ seen: 1, ...reply })
      }),
    ...endpoints
  })
  const attempts = new RetryPolicy()
  const query: RunQueries = { see: ["app/Counter", "Total", {}], seen: 0, wait: 1000 }
  /** Sends one request, and waits out the backoff delay. */
  const send = (fields: Partial<RunQueries> = {}, timeout = 5000) =>
    settle(failover.request({ ...query, ...fields }, timeout, { attempts }), 10)
  return { send, contacted, attempts, failover, sent, known, query }
}

describe("a client", () => {
  it.effect("backs off while no member responds", () =>
    Effect.gen(function*() {
      for (const reply of [fail("Refused"), { not: "now" } as const]) {
        let isUp = false
        const { send, contacted, attempts, failover, query } = make(() => isUp ? {} : reply)
        const pending = yield* Effect.forkChild(Effect.forever(failover.request(query, 120_000, { attempts })), {
          startImmediately: true
        })
        yield* TestClock.adjust("1 minute")
        contacted.length = 0
        yield* TestClock.adjust("10 seconds")
        assert.isBelow(contacted.length, 10)
        yield* Fiber.interrupt(pending)
        // A response resets the backoff.
        isUp = true
        yield* send()
        isUp = false
        const [pause] = yield* Effect.timed(send())
        assert.isBelow(Duration.toMillis(pause), 100)
      }
    }))

  it.effect("uses only short delays until it has tried all members", () =>
    Effect.gen(function*() {
      const members = Array.from({ length: 10 }, (_, index) => `n${index}`)
      const { send, contacted } = make((member) => member === "n9" ? {} : fail("Refused"), { members: () => members })
      yield* Effect.forEach(members, () => send())
      assert.deepStrictEqual(contacted, members)
      assert.isAtMost(yield* Clock.currentTimeMillis, 400)
    }))

  it.effect("caps a delay at a quarter of the remaining timeout, unless a member requests more", () =>
    Effect.gen(function*() {
      for (const [pause, min, max] of [[undefined, 1000, 1010], [3000, 3000, 3010], [60_000, 4000, 4010]] as const) {
        const { failover } = make(() => fail("Refused", pause === undefined ? {} : { pause }))
        const attempts = new RetryPolicy()
        for (let count = 0; count < 30; count++) attempts.failed({})
        const pending = yield* Effect.forkChild(failover.request({ who: "members" }, 4000, { attempts }), {
          startImmediately: true
        })
        let waited = 0
        for (; pending.pollUnsafe() === undefined; waited += 10) yield* TestClock.adjust(10)
        assert.isAtLeast(waited, min)
        assert.isAtMost(waited, max)
      }
    }))

  it.effect("stops retrying once all members deny it", () =>
    Effect.gen(function*() {
      const denied = fail("Secret", { isDenied: true })
      const replies = [denied, fail("Refused"), denied, denied, denied]
      const { send, contacted } = make(() => replies.shift() ?? assert.fail())
      while (replies.length > 1) assert.notProperty(yield* send(), "isFinal")
      assert.deepInclude(yield* send(), { isFinal: true })
      assert.deepStrictEqual(contacted, ["n1", "n2", "n3", "n1", "n2"])
    }))

  it.effect("falls back to the configured members when all others are unreachable", () =>
    Effect.gen(function*() {
      const learned: Array<string> = []
      const { send, contacted } = make(
        (member) => member === "n0" ? { members: [{ id: "n7", address: "g" }] } : fail("Absent"),
        {
          configured: ["n00", "n0"],
          updateMembers: (members) => void learned.push(...members.map(({ id }) => id))
        }
      )
      while (Failover.isFailure(yield* send()));
      assert.deepStrictEqual(contacted, ["n1", "n2", "n3", "n00", "n0"])
      assert.deepStrictEqual(learned, ["n7"])
    }))

  it.effect("switches to the leader if it is a known member, and to the next member once the leader fails", () =>
    Effect.gen(function*() {
      let leader = "n9"
      const { send, contacted, failover, query } = make((member) => member === "n3" ? fail("Absent") : { leader }, {
        configured: ["n0"]
      })
      yield* send()
      leader = "n3"
      yield* send()
      yield* failover.request(query, 5000, { excluded: new Set(["n3", "n1"]) })
      yield* send()
      yield* send()
      assert.deepStrictEqual(contacted, ["n1", "n1", "n2", "n3", "n1"])
    }))

  it.effect("stays with another member until the leader is reachable again", () =>
    Effect.gen(function*() {
      let isUp = false
      const { send, contacted, failover } = make((member) =>
        member === "n1" && !isUp ? fail("Silent") : { leader: "n1", outcomes: [{ ok: 1 }] }
      )
      const query = () => Effect.forEach([1, 2, 3], () => send())
      yield* query()
      assert.deepStrictEqual([contacted.splice(0), failover.isLeaderUnreachable()], [["n1", "n2", "n2"], true])
      const probe = failover.request({ who: "members" }, 5000, { isProbe: true })
      assert.property(yield* probe, "unreachable")
      yield* query()
      assert.deepStrictEqual(contacted.splice(0), ["n1", "n2", "n2", "n2"])
      isUp = true
      yield* probe
      yield* query()
      assert.deepStrictEqual([contacted, failover.isLeaderUnreachable()], [["n1", "n1", "n1", "n1"], false])
    }))

  it.effect("returns to a failed member once the healthy ones have failed too", () =>
    Effect.gen(function*() {
      const down = new Set(["n1"])
      const { send, contacted } = make((member) => down.has(member) ? fail("Absent") : {})
      yield* Effect.forEach([1, 2], () => send())
      down.add("n2").add("n3").delete("n1")
      yield* Effect.forEach([1, 2, 3, 4], () => send())
      assert.deepStrictEqual(contacted, ["n1", "n2", "n2", "n3", "n1", "n1"])
    }))

  it.effect("keeps using the same member unless its response is unusable", () =>
    Effect.gen(function*() {
      const cases: ReadonlyArray<readonly [next: string, Partial<Response>]> = [
        ["n1", { outcomes: [{ ok: 1 }] }],
        ["n1", { members: [{ id: "n1", address: "" }] }],
        ["n2", { members: [{ id: "n2", address: "" }] }],
        ["n2", { outcomes: [{ open: true }] }],
        ["n2", { outcomes: [{ absent: "this member has no query app/Counter.Total" }] }],
        ["n2", { not: "leader" }],
        ["n2", { not: "now", leader: "n1", detail: "it is still applying its log" }]
      ]
      for (const [next, reply] of cases) {
        const { send, contacted, failover } = make((member) => member === "n1" ? reply : {})
        yield* send()
        assert.strictEqual(failover.unreachable()?.detail, reply.detail)
        yield* send()
        assert.deepStrictEqual(contacted, ["n1", next], JSON.stringify(reply))
      }
    }))

  it.effect("extends a request's timeout by its wait and its size, up to the caller's timeout", () =>
    Effect.gen(function*() {
      const { send, failover, sent } = make(() => ({}))
      yield* send({ wait: 1000 })
      yield* send({ see: ["app/Counter", "Total", "x".repeat(64_000)], wait: 1000 })
      yield* send({ wait: 1000 }, 300)
      yield* failover.request({ who: "members" }, 5000)
      const limits = sent.map(({ connect, limit }) => [connect, Math.floor(limit / 100) * 100])
      assert.deepStrictEqual(limits, [[500, 1500], [500, 2500], [300, 300], [500, 500]])
    }))

  it.effect("returns without a delay if backing off would not help", () =>
    Effect.gen(function*() {
      const replies = [
        ["isWithdrawn", Failover.cancelled("n1")],
        ["isTooLarge", fail("Refused", { isTooLarge: true })],
        ["response", { not: "session" }]
      ] as const
      for (const [field, reply] of replies) {
        const { contacted, failover, query } = make(() => reply, { hasProxies: true })
        const seen: Array<string> = []
        const send = failover.request(query, 5000, { onEnd: (outcome) => void seen.push(outcome) })
        // No virtual time passes.
        assert.property(yield* send, field)
        yield* send
        assert.deepStrictEqual([contacted, seen], [["n1", "n1"], ["DidNotHappen", "DidNotHappen"]])
      }
    }))

  it.effect("reports that it has no members, or that a member does not support the request", () =>
    Effect.gen(function*() {
      const alone = yield* make(() => ({}), { members: () => [] }).send()
      assert.deepInclude(alone, { isCertain: true })
      assert.include(JSON.stringify(alone), "no member is known")
      for (
        const [detail, expected] of [["what?", "what?"], [undefined, "it does not understand the request"]] as const
      ) {
        const { send, failover } = make(() => ({ not: "understood", ...(detail !== undefined && { detail }) }))
        assert.deepInclude(yield* send(), { isCertain: true })
        assert.strictEqual(failover.unreachable()?.detail, expected)
      }
    }))

  it.effect("sends the version of its member list, and keeps the newest list", () =>
    Effect.gen(function*() {
      const learned: Array<string> = []
      const lists: Array<Reply> = [["b", 5], ["a", 3], ["c", 8]].map(([id, membersAt]) => ({
        members: [{ id: String(id), address: "" }],
        membersAt: Number(membersAt),
        origin: 7
      }))
      const replies = [...lists, { origin: 7 }, { origin: 8 }, ...lists.slice(0, 1)]
      const { send, known } = make(() => replies.shift() ?? {}, {
        updateMembers: (members) => void learned.push(...members.map(({ id }) => id))
      })
      for (let count = 0; count < 7; count++) yield* send()
      assert.deepStrictEqual(learned, ["b", "c", "b"])
      // The last requests follow a cluster restore, which starts a new log.
      assert.deepStrictEqual(known, [undefined, 5, 5, 8, 8, undefined, 5])
    }))

  it.effect("moves to the next URL once after a membership change, because its node may have been removed", () =>
    Effect.gen(function*() {
      const replies: Array<Reply> = [{}, { members: [{ id: "n2", address: "b" }], membersAt: 5 }]
      const { send, contacted, known } = make(() => replies.shift() ?? {}, {
        members: () => ["/a", "/b"],
        hasProxies: true
      })
      for (let count = 0; count < 4; count++) yield* send()
      assert.deepStrictEqual(contacted, ["/a", "/a", "/b", "/b"])
      assert.deepStrictEqual(known, [undefined, undefined, 5, 5])
    }))

  it.effect("assumes that a member without a leader may already have forwarded a command", () =>
    Effect.gen(function*() {
      for (const [not, expected] of [["leader", "MayHave"], ["now", "DidNot"], ["session", "DidNot"]] as const) {
        const { failover } = make(() => ({ not }))
        let reported: string | undefined
        const onEnd = (outcome: string) => void (reported = outcome)
        yield* Effect.forkChild(failover.request({ who: "members" }, 1000, { onEnd }), { startImmediately: true })
        yield* TestClock.adjust(2000)
        assert.include(reported, expected, not)
      }
    }))

  it.effect("treats a rejected request as not applied, unless a proxy may have sent it to other members", () =>
    Effect.gen(function*() {
      for (const endpoints of [{}, { hasProxies: true }] as const) {
        const { failover } = make(() => ({ not: "now" }), endpoints)
        const seen: Array<string> = []
        const pending = failover.request({ do: [], key: "", first: 1, wait: 0 }, 1000, {
          onSend: () => void seen.push("left"),
          onEnd: (outcome) => void seen.push(outcome)
        })
        yield* Effect.forkChild(pending, { startImmediately: true })
        yield* TestClock.adjust("1 second")
        assert.deepStrictEqual(seen, ["left", "hasProxies" in endpoints ? "MayHaveHappened" : "DidNotHappen"])
      }
    }))

  it.effect("reports an address that responds with something other than the protocol", () =>
    Effect.gen(function*() {
      const { send, failover } = make(() => "<!doctype html>")
      assert.deepInclude(yield* send(), { isCertain: false })
      assert.strictEqual(failover.unreachable()?.reason, "Version")
    }))

  it.effect("logs each reason once, until that member has responded", () =>
    Effect.gen(function*() {
      const lines: Array<string> = []
      const logger = Logger.make(({ message }) =>
        void lines.push(/^request to (\w+) failed/.exec(String(message))?.[1] ?? "")
      )
      const up = new Set(["n3"])
      const { send } = make((member) =>
        up.has(member) ? { not: "now" } : Failover.failureOf(member, "Absent", "", true)
      )
      const outage = Effect.forEach(Array.from({ length: 9 }), () => send())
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

  it.effect("returns the same failure if the logger throws", () =>
    Effect.gen(function*() {
      const full = Logger.make(() => {
        throw new Error("ENOSPC: no space left on device")
      })
      const { send } = make(() => fail("Refused"))
      assert.deepStrictEqual(
        yield* Effect.provide(send(), Logger.layer([full])),
        yield* make(() => fail("Refused")).send()
      )
    }))
})

describe("a client of a restored cluster", () => {
  it.effect("resets the highest index that it has seen", () =>
    Effect.gen(function*() {
      let reply: Reply = { origin: 7, seen: 90 }
      const { send, failover } = make(() => reply)
      yield* send()
      assert.deepStrictEqual([failover.seen(), failover.restorations()], [90, 0])
      // A member that is starting does not have its cluster ID yet.
      reply = { origin: 0, seen: 0 }
      yield* send()
      assert.deepStrictEqual([failover.seen(), failover.restorations()], [90, 0])
      reply = { origin: 8, seen: 5 }
      yield* send()
      assert.deepStrictEqual([failover.seen(), failover.restorations()], [5, 1])
    }))

  it.effect("detects the restore from a linearizable result if the members send no cluster ID", () =>
    Effect.gen(function*() {
      let outcomes: ReadonlyArray<Outcome> = [{ open: true }]
      const { send, failover } = make(() => ({ outcomes, seen: 5 }))
      // A partitioned member has no result, and lags.
      yield* send({ seen: 90 })
      outcomes = [{ ok: 1 }]
      yield* send({ seen: 90, consistency: "stale" })
      yield* send({ seen: 5 })
      assert.strictEqual(failover.restorations(), 0)
      yield* send({ seen: 90 })
      assert.strictEqual(failover.restorations(), 1)
    }))
})
