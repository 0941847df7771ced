/** Tests how a client shares out its calls among requests, and what it makes of members of another release. */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Exit, Fiber } from "effect"
import { Busy, NotLeader } from "effect-raft/RaftError"
import { TestClock } from "effect/testing"
import * as Failover from "../src/internal/remote/client/failover.ts"
import * as LongPoll from "../src/internal/remote/client/longPoll.ts"
import {
  type Call,
  readRequest,
  type Request,
  type Response,
  write
} from "../src/internal/remote/protocol/clientMessages.ts"
import { makeCommands, makeQueries } from "./ClientQueues.ts"
import { settle } from "./VirtualTime.ts"

const callsOf = (request: Request): ReadonlyArray<Call> => {
  if ("do" in request) return request.do
  if ("see" in request) return [request.see, ...request.more ?? []]
  return "any" in request ? request.any.flatMap((each) => "see" in each ? [each.see] : []) : []
}

type Answer = (
  member: string,
  calls: ReadonlyArray<Call>,
  text: string,
  now: number
) => Partial<Response> | Failover.Failure

/** A client of members that answer as the test says. */
const make = Effect.fnUntraced(function*(answer: Answer) {
  const asked: Array<readonly [member: string, calls: number]> = []
  const exchange = Failover.make({
    members: () => ["n1", "n2"],
    // As over a network, all who ask together have asked before the first answer comes.
    request: (member, text, { onSend }) =>
      Effect.map(Effect.andThen(Effect.yieldNow, Clock.currentTimeMillis), (now) => {
        onSend()
        const request = readRequest(text) ?? assert.fail(text)
        const calls = callsOf(request)
        if (calls.length === 0) return write({ session: 1, origin: 7, seen: 1 })
        asked.push([member, calls.length])
        const told = answer(member, calls, text, now)
        if ("unreachable" in told) return told
        const { outcomes = [] } = told
        const any = outcomes.map((outcome, place) => [place, { outcomes: [outcome] }] as const)
        return write({ seen: 1, ...("any" in request ? { any } : told) })
      })
  })
  const command = yield* makeCommands({ failover: exchange, requestTimeout: 5000 })
  const query = yield* makeQueries({ failover: exchange, requestTimeout: 5000 })
  const poll = yield* LongPoll.make(exchange)
  const run = {
    command: (payload: unknown) => command(["s", "C", payload]),
    query: (payload: unknown) => query(["s", "Q", payload], {}),
    watch: (payload: unknown) => poll({ see: ["s", "Q", payload], unlike: "", wait: 1000 })
  }
  const together = (kind: keyof typeof run, payloads: ReadonlyArray<unknown>) =>
    settle(Effect.forEach(payloads, (payload) => Effect.exit(run[kind](payload)), { concurrency: "unbounded" }), 10)
  return { asked, query, together }
})

const echo = (calls: ReadonlyArray<Call>): Partial<Response> => ({ outcomes: calls.map(() => ({ ok: 1 })) })

const tooLarge = { ...Failover.failureOf("n1", "Refused", "HTTP status 413", true), isTooLarge: true }

const busyWith = (reason: string) => new Busy({ retryAfter: 1000, reason })

const succeeds = (exits: ReadonlyArray<Exit.Exit<unknown, unknown>>) => exits.every(Exit.isSuccess)

describe("what succeeds alone", () => {
  for (const kind of ["command", "query", "watch"] as const) {
    it.effect(`succeeds together with others: each ${kind} finds a request that is not too large`, () =>
      Effect.gen(function*() {
        const lengths: Array<number> = []
        const { together } = yield* make((_, calls, text) => {
          lengths.push(text.length)
          return echo(calls)
        })
        assert.isTrue(succeeds(yield* together(kind, Array.from({ length: 40 }, () => "x".repeat(100_000)))))
        assert.isBelow(Math.max(...lengths), 600_000)
        assert.isAbove(Math.max(...lengths), 400_000)
      }))

    it.effect(`succeeds behind a server that takes less: each ${kind} is sent with fewer others`, () =>
      Effect.gen(function*() {
        const { asked, together } = yield* make((_, calls, text) => text.length > 70_000 ? tooLarge : echo(calls))
        const payloads = Array.from({ length: 40 }, () => "x".repeat(10_000))
        assert.isTrue(succeeds(yield* together(kind, payloads)))
        asked.length = 0
        assert.isTrue(succeeds(yield* together(kind, payloads)))
        // The client remembers the limit.
        assert.isBelow(asked.length, 13)
        assert.include(String((yield* together(kind, ["x".repeat(80_000)]))[0]), "the request is too large")
      }))
  }

  for (const kind of ["command", "query"] as const) {
    it.effect(`succeeds although the answers together do not arrive: each ${kind} is asked with fewer others`, () =>
      Effect.gen(function*() {
        const silent = { ...Failover.failureOf("n1", "Silent", "silent", false), isTimeout: true }
        const payloads = Array.from({ length: 40 }, () => 1)
        let most = 10
        const { asked, together } = yield* make((_, calls) => calls.length > most ? silent : echo(calls))
        assert.isTrue(succeeds(yield* together(kind, payloads)))
        most = 40
        asked.length = 0
        assert.isTrue(succeeds(yield* together(kind, payloads)))
        assert.isAtMost(asked.length, 2)
      }))
  }
})

describe("a client that waits", () => {
  for (const kind of ["command", "query"] as const) {
    it.effect(`asks again if a member has no outcome of a ${kind} in time`, () =>
      Effect.gen(function*() {
        let late = 2
        const { together } = yield* make((_, calls) => late-- > 0 ? { outcomes: [{ open: true }] } : echo(calls))
        assert.isTrue(succeeds(yield* together(kind, [1])))
      }))

    it.effect(`makes no last attempt that would only leave a doubt whether a ${kind} has happened`, () =>
      Effect.gen(function*() {
        // The caller waits 5,000 ms, and an attempt needs 100.
        const { together } = yield* make((_member, _calls, _text, now) =>
          Failover.failureOf("n1", "Absent", "it is lost", now <= 4900)
        )
        assert.include(String(yield* together(kind, [1])), "NotLeader")
      }))
  }
})

describe("a client that all members refuse", () => {
  const denied = { ...Failover.failureOf("n1", "Forbidden", "HTTP status 403", true), isDenied: true }

  for (const kind of ["command", "query", "watch"] as const) {
    it.effect(`says so at once to who asks for a ${kind}`, () =>
      Effect.gen(function*() {
        const { asked, together } = yield* make(() => denied)
        const error = Exit.fail(new NotLeader({ leader: undefined, unreachable: denied.unreachable }))
        assert.deepStrictEqual(yield* together(kind, [1, 2]), [error, error])
        assert.deepStrictEqual(asked, [["n1", 2], ["n2", 2]])
      }))
  }
})

describe("a client of another release than a member", () => {
  it.effect("gets the answer of a query from a member that has it", () =>
    Effect.gen(function*() {
      const { asked, together } = yield* make((member, calls) =>
        member === "n1" ? { outcomes: [{ absent: "n1 has no query" }] } : echo(calls)
      )
      assert.isTrue(succeeds(yield* together("query", [1])))
      assert.deepStrictEqual(asked, [["n1", 1], ["n2", 1]])
    }))

  it.effect("gets the answer of a member that fits its own release, or hears that none does", () =>
    Effect.gen(function*() {
      const { query } = yield* make((member) => ({ outcomes: [{ ok: member }] }))
      const readAs = (expected: string) =>
        query(["s", "Q", 1], {}, (outcome) => {
          if ("ok" in outcome && outcome.ok === expected) return outcome
          throw new Error("a field is missing")
        })
      const asking = yield* Effect.forkChild(Effect.all([readAs("n2"), Effect.flip(readAs("n3"))]), {
        startImmediately: true
      })
      yield* TestClock.adjust(1000)
      const [found, missing] = yield* Fiber.join(asking)
      assert.strictEqual(found, "n2")
      assert.include(JSON.stringify(missing), "a field is missing")
    }))

  it.effect("hears at once that a command is refused, because it must not count later", () =>
    Effect.gen(function*() {
      const { asked, together } = yield* make(() => ({ outcomes: [{ absent: "n1 has no command" }] }))
      assert.deepStrictEqual(yield* together("command", [1]), [Exit.fail(busyWith("n1 has no command"))])
      assert.deepStrictEqual(asked, [["n1", 1]])
    }))

  it.effect("understands how members of earlier releases say so", () =>
    Effect.gen(function*() {
      const died = (kind: string) => ({ outcomes: [{ died: `this member has no ${kind} app/Counter.Twice` }] })
      const { together } = yield* make((_, [call]) =>
        call?.[2] === 2 ? { outcomes: [{ died: "it threw" }] } : died(call?.[1] === "Q" ? "query" : "command")
      )
      for (const kind of ["query", "command"] as const) {
        assert.deepStrictEqual(yield* together(kind, [1]), [
          Exit.fail(busyWith(`this member has no ${kind} app/Counter.Twice`))
        ])
        assert.deepStrictEqual(yield* together(kind, [2]), [Exit.die(new Error("it threw"))])
      }
    }))
})
