/** Tests how a remote client batches its calls, and how it handles members of another version. */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Exit, Fiber } from "effect"
import { Busy, NotLeader } from "effect-raft/RaftError"
import { TestClock } from "effect/testing"
import { settle } from "../../../../../../test/fixtures/VirtualTime.ts"
import * as Failover from "../../../../src/internal/remote/client/failover.ts"
import * as LongPoll from "../../../../src/internal/remote/client/http/longPoll.ts"
import {
  type Call,
  readRequest,
  type Request,
  type Response,
  write
} from "../../../../src/internal/remote/protocol/clientMessages.ts"
import { makeCommands, makeQueries } from "../../../fixtures/ClientQueues.ts"

const callsOf = (request: Request): ReadonlyArray<Call> => {
  if ("do" in request) return request.do
  if ("see" in request) return [request.see, ...request.more ?? []]
  return "any" in request ? request.any.flatMap((each) => "see" in each ? [each.see] : []) : []
}

type Respond = (
  member: string,
  calls: ReadonlyArray<Call>,
  text: string,
  now: number
) => Partial<Response> | Failover.Failure

/** A client whose members respond with the result of `respond`. */
const make = Effect.fnUntraced(function*(respond: Respond) {
  const requests: Array<readonly [member: string, calls: number]> = []
  const failover = Failover.make({
    members: () => ["n1", "n2"],
    // As on a real network, all concurrent calls are sent before the first response arrives.
    request: (member, text, { onSend }) =>
      Effect.map(Effect.andThen(Effect.yieldNow, Clock.currentTimeMillis), (now) => {
        onSend()
        const request = readRequest(text) ?? assert.fail(text)
        const calls = callsOf(request)
        if (calls.length === 0) return write({ session: 1, origin: 7, seen: 1 })
        requests.push([member, calls.length])
        const response = respond(member, calls, text, now)
        if ("unreachable" in response) return response
        const { outcomes = [] } = response
        const any = outcomes.map((outcome, index) => [index, { outcomes: [outcome] }] as const)
        return write({ seen: 1, ...("any" in request ? { any } : response) })
      })
  })
  const command = yield* makeCommands({ failover, requestTimeout: 5000 })
  const query = yield* makeQueries({ failover, requestTimeout: 5000 })
  const poll = yield* LongPoll.make(failover)
  const run = {
    command: (payload: unknown) => command(["s", "C", payload]),
    query: (payload: unknown) => query(["s", "Q", payload], {}),
    watch: (payload: unknown) => poll({ see: ["s", "Q", payload], unlike: "", wait: 1000 })
  }
  const concurrently = (kind: keyof typeof run, payloads: ReadonlyArray<unknown>) =>
    settle(Effect.forEach(payloads, (payload) => Effect.exit(run[kind](payload)), { concurrency: "unbounded" }), 10)
  return { requests, query, concurrently }
})

const echo = (calls: ReadonlyArray<Call>): Partial<Response> => ({ outcomes: calls.map(() => ({ ok: 1 })) })

const tooLarge = { ...Failover.failureOf("n1", "Refused", "HTTP status 413", true), isTooLarge: true }

const busyWith = (reason: string) => new Busy({ kind: "Unsupported", retryAfter: 1000, reason })

const succeeds = (exits: ReadonlyArray<Exit.Exit<unknown, unknown>>) => exits.every(Exit.isSuccess)

describe("a call that succeeds alone", () => {
  for (const kind of ["command", "query", "watch"] as const) {
    it.effect(`also succeeds in a batch: each ${kind} is placed in a request within the size limit`, () =>
      Effect.gen(function*() {
        const lengths: Array<number> = []
        const { concurrently } = yield* make((_, calls, text) => {
          lengths.push(text.length)
          return echo(calls)
        })
        assert.isTrue(succeeds(yield* concurrently(kind, Array.from({ length: 40 }, () => "x".repeat(100_000)))))
        assert.isBelow(Math.max(...lengths), 600_000)
        assert.isAbove(Math.max(...lengths), 400_000)
      }))

    it.effect(`also succeeds if the server has a lower size limit: each ${kind} is resent in a smaller batch`, () =>
      Effect.gen(function*() {
        const { requests, concurrently } = yield* make((_, calls, text) =>
          text.length > 70_000 ? tooLarge : echo(calls)
        )
        const payloads = Array.from({ length: 40 }, () => "x".repeat(10_000))
        assert.isTrue(succeeds(yield* concurrently(kind, payloads)))
        requests.length = 0
        assert.isTrue(succeeds(yield* concurrently(kind, payloads)))
        // The client remembers the limit.
        assert.isBelow(requests.length, 13)
        assert.include(String((yield* concurrently(kind, ["x".repeat(80_000)]))[0]), "the request is too large")
      }))
  }

  for (const kind of ["command", "query"] as const) {
    it.effect(`also succeeds if large batches time out: each ${kind} is resent in a smaller batch`, () =>
      Effect.gen(function*() {
        const silent = { ...Failover.failureOf("n1", "Silent", "silent", false), isTimeout: true }
        const payloads = Array.from({ length: 40 }, () => 1)
        let maxCalls = 10
        const { requests, concurrently } = yield* make((_, calls) => calls.length > maxCalls ? silent : echo(calls))
        assert.isTrue(succeeds(yield* concurrently(kind, payloads)))
        maxCalls = 40
        requests.length = 0
        assert.isTrue(succeeds(yield* concurrently(kind, payloads)))
        assert.isAtMost(requests.length, 2)
      }))
  }
})

describe("a waiting client", () => {
  for (const kind of ["command", "query"] as const) {
    it.effect(`retries if a member has no outcome for a ${kind} in time`, () =>
      Effect.gen(function*() {
        let late = 2
        const { concurrently } = yield* make((_, calls) => late-- > 0 ? { outcomes: [{ open: true }] } : echo(calls))
        assert.isTrue(succeeds(yield* concurrently(kind, [1])))
      }))

    it.effect(`skips a last attempt that could only make the outcome of a ${kind} unknown`, () =>
      Effect.gen(function*() {
        // The caller waits 5,000 ms, and an attempt needs 100.
        const { concurrently } = yield* make((_member, _calls, _text, now) =>
          Failover.failureOf("n1", "Absent", "it is lost", now <= 4900)
        )
        assert.include(String(yield* concurrently(kind, [1])), "NotLeader")
      }))
  }
})

describe("a client that all members deny", () => {
  const denied = { ...Failover.failureOf("n1", "Forbidden", "HTTP status 403", true), isDenied: true }

  for (const kind of ["command", "query", "watch"] as const) {
    it.effect(`fails a ${kind} immediately`, () =>
      Effect.gen(function*() {
        const { requests, concurrently } = yield* make(() => denied)
        const error = Exit.fail(new NotLeader({ leader: undefined, unreachable: denied.unreachable }))
        assert.deepStrictEqual(yield* concurrently(kind, [1, 2]), [error, error])
        assert.deepStrictEqual(requests, [["n1", 2], ["n2", 2]])
      }))
  }
})

describe("a client whose version differs from a member's", () => {
  it.effect("gets a query's result from a member that has the query", () =>
    Effect.gen(function*() {
      const { requests, concurrently } = yield* make((member, calls) =>
        member === "n1" ? { outcomes: [{ absent: "n1 has no query" }] } : echo(calls)
      )
      assert.isTrue(succeeds(yield* concurrently("query", [1])))
      assert.deepStrictEqual(requests, [["n1", 1], ["n2", 1]])
    }))

  it.effect("uses the result of a member whose reply it can decode, and fails if there is none", () =>
    Effect.gen(function*() {
      const { query } = yield* make((member) => ({ outcomes: [{ ok: member }] }))
      const readAs = (expected: string) =>
        query(["s", "Q", 1], {}, (outcome) => {
          if ("ok" in outcome && outcome.ok === expected) return outcome
          throw new Error("a field is missing")
        })
      const pending = yield* Effect.forkChild(Effect.all([readAs("n2"), Effect.flip(readAs("n3"))]), {
        startImmediately: true
      })
      yield* TestClock.adjust(1000)
      const [found, missing] = yield* Fiber.join(pending)
      assert.strictEqual(found, "n2")
      assert.include(JSON.stringify(missing), "a field is missing")
    }))

  it.effect("fails a rejected command immediately, because it must not be applied later", () =>
    Effect.gen(function*() {
      const { requests, concurrently } = yield* make(() => ({ outcomes: [{ absent: "n1 has no command" }] }))
      assert.deepStrictEqual(yield* concurrently("command", [1]), [Exit.fail(busyWith("n1 has no command"))])
      assert.deepStrictEqual(requests, [["n1", 1]])
    }))
})
