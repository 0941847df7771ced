/** Tests the concurrent calls to a part that share a request. */
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Exit, Fiber, Latch } from "effect"
import { Busy } from "effect-raft/RaftError"
import { seeded } from "../../../../../../test/fixtures/TestNodes.ts"
import { Activity } from "../../../../src/internal/remote/client/activity.ts"
import { run } from "../../parts/MixedCluster.ts"
import { endOf, start } from "./TappedPart.ts"

const names = Array.from({ length: 16 }, (_, at) => `${at}`)

const concurrently = { concurrency: "unbounded" } as const

const once = { isRepeatable: false }

const echo = (body: string) => Effect.succeed(body)

/** A handler that records the bodies, and takes `millis` for each but `fast`. */
const recording = (ran: Array<string>, millis = 0) => (body: string) =>
  Effect.suspend(() => (ran.push(body), Effect.as(Effect.sleep(body === "fast" ? 0 : millis), body)))

it.effect("sixteen callers need a quarter of the requests at most", () =>
  seeded(Effect.gen(function*() {
    const { request, wire } = yield* start(echo)
    const caller = (name: string) => Effect.replicateEffect(Effect.map(request(name), ({ body }) => body), 10)
    const bodies = yield* run(Effect.forEach(names, caller, concurrently))
    assert.deepStrictEqual(bodies, names.map((name) => Array(10).fill(name)))
    assert.isAtMost(wire.requests.length, 40)
  })))

it.effect("queries share requests too", () =>
  seeded(Effect.gen(function*() {
    const { cluster, read, wire } = yield* start(echo)
    yield* run(cluster.leader.disk.access!.propose("#a"))
    assert.deepStrictEqual(
      yield* run(Effect.forEach(names, (name) => read(name), concurrently)),
      names.map(() => ["a"])
    )
    assert.isBelow(wire.requests.length, 10)
  })))

it.effect("a lone caller's request is sent immediately", () =>
  seeded(Effect.gen(function*() {
    const { request, wire } = yield* start(echo)
    yield* Effect.forkChild(request("a"), { startImmediately: true })
    assert.deepStrictEqual(wire.requests.map(({ start }) => start), [{ body: "a" }])
  })))

it.effect("a request has at most 32 calls, and no long body", () =>
  seeded(Effect.gen(function*() {
    const { all, wire } = yield* start(echo)
    const bodies = Array.from({ length: 300 }, (_, at) => at === 50 ? "x".repeat(5000) : `${at}`)
    assert.deepStrictEqual((yield* run(all(bodies))).map(endOf), bodies)
    assert.strictEqual(Math.max(...wire.requests.map(({ calls = [] }) => calls.length)), 32)
    assert.isTrue(wire.requests.some(({ start }) => start?.body === bodies[50]))
  })))

it.effect("calls that are too large together are sent alone", () =>
  seeded(Effect.gen(function*() {
    const { all } = yield* start(echo, { maxEntryBytes: 8192 })
    const bodies = names.map((name) => name.padEnd(4000))
    assert.deepStrictEqual((yield* run(all(bodies, once))).map(endOf), bodies)
  })))

it.effect("a call for a given member goes to that member", () =>
  seeded(Effect.gen(function*() {
    const { all, cluster } = yield* start((_, member) => echo(member))
    const member = cluster.followers[0]!.id
    assert.deepStrictEqual((yield* run(all(names, { member }))).map(endOf), names.map(() => member))
  })))

it.effect("each call returns when it ends, however long its neighbors run", () =>
  seeded(Effect.gen(function*() {
    const { request } = yield* start((body) => Effect.as(Effect.sleep(200 * Number(body)), body))
    const begin = yield* Clock.currentTimeMillis
    const lateness = (name: string) =>
      Effect.map(Effect.andThen(request(name), Clock.currentTimeMillis), (now) => now - begin - 200 * Number(name))
    assert.isBelow(Math.max(...yield* run(Effect.forEach(names, lateness, concurrently))), 50)
  })))

it.effect("a call may wait for the next call of its neighbor", () =>
  seeded(Effect.gen(function*() {
    const opened = Latch.makeUnsafe()
    const { all, request } = yield* start((body) =>
      Effect.as(body === "wait" ? opened.await : body === "open" ? opened.open : Effect.void, body)
    )
    const both = Effect.all([all(["wait", "wait"]), Effect.andThen(request("first"), request("open"))], concurrently)
    const [waiters] = yield* run(Effect.timeout(both, 200))
    assert.deepStrictEqual(waiters.map(endOf), ["wait", "wait"])
  })))

it.effect("a defect, a rejection and a large result concern only their own callers", () =>
  seeded(Effect.gen(function*() {
    const large = "x".repeat(1_500_000)
    const pauses = new Map([["busy", 10], ["very busy", 5000]])
    const { request } = yield* start((body) => {
      const retryAfter = pauses.get(body)
      pauses.delete(body)
      if (retryAfter !== undefined) return Effect.fail(new Busy({ kind: "Overloaded", retryAfter }))
      return body === "die" ? Effect.die(new Error(body)) : echo(body === "large" ? large : body)
    })
    const begin = yield* Clock.currentTimeMillis
    const call = Effect.fnUntraced(function*(body: string) {
      const end = endOf(yield* Effect.exit(request(body, once)))
      return [end === large ? "large" : end, (yield* Clock.currentTimeMillis) - begin >= 5000]
    })
    const ends = yield* run(Effect.forEach(["a", "very busy", "busy", "b", "die", "large", "c"], call, concurrently))
    assert.deepStrictEqual(ends.map(([end]) => end), ["a", "very busy", "busy", "b", "defect", "large", "c"])
    assert.deepStrictEqual(ends.filter(([, isLate]) => isLate), [["very busy", true]])
  })))

it.effect("a call that a member rejects moves to another member", () =>
  seeded(Effect.gen(function*() {
    const tried: Array<string> = []
    const { all } = yield* start((body, member) =>
      body === "busy" && tried.push(member) === 1 ? Effect.fail(new Busy({ retryAfter: 10 })) : echo(body)
    )
    assert.deepStrictEqual((yield* run(all(["a", "b", "busy"], once))).map(endOf), ["a", "b", "busy"])
    assert.strictEqual(new Set(tried).size, 2)
  })))

it.effect("a retry is sent alone, so that no other call inherits its shorter timeout", () =>
  seeded(Effect.gen(function*() {
    const tried = new Set(["0"])
    // The member reports an interrupted handler as lost, and the client retries without a backoff.
    const { all, wire } = yield* start((body) => tried.has(body) ? echo(body) : (tried.add(body), Effect.interrupt))
    assert.deepStrictEqual((yield* run(all(names))).map(endOf), names)
    const shared = wire.requests.flatMap(({ calls = [] }) => calls.flatMap(({ start }) => start?.body ?? []))
    assert.deepStrictEqual(shared, [...new Set(shared)])
  })))

it.effect("an interruption reaches only its own handler", () =>
  seeded(Effect.gen(function*() {
    const stopped: Array<string> = []
    const { all, request } = yield* start((body) =>
      Effect.onInterrupt(Effect.as(Effect.sleep(400), body), () => Effect.sync(() => stopped.push(body)))
    )
    const impatient = Effect.timeoutOption(request("impatient"), 100)
    const [exits] = yield* run(Effect.all([all(["a", "b"]), impatient], concurrently))
    assert.deepStrictEqual([exits.map(endOf), stopped], [["a", "b"], ["impatient"]])
  })))

it.effect.each(["waits for its request", "connects"])(
  "a call that is interrupted while it %s never starts",
  (phase) =>
    seeded(Effect.gen(function*() {
      const ran: Array<string> = []
      const { request, wire } = yield* start(recording(ran, 100))
      const fork = (body: string) => Effect.forkChild(request(body, once), { startImmediately: true })
      const others = [yield* fork("a"), yield* fork("b"), yield* fork("c")]
      const impatient = yield* fork("impatient")
      if (phase === "waits for its request") impatient.interruptUnsafe()
      wire.edit = (request) => {
        if (phase !== "connects" || request.calls === undefined) return request
        wire.edit = (request) => request
        impatient.interruptUnsafe()
        return "refuse"
      }
      yield* run(Fiber.joinAll(others))
      assert.sameMembers(ran, ["a", "b", "c"])
    }))
)

it.effect("an older member runs each call once, without a delay", () =>
  seeded(Effect.gen(function*() {
    const ran: Array<string> = []
    const { all, wire } = yield* start(recording(ran, 20))
    wire.edit = (request) => ({ ...request, calls: undefined })
    assert.deepStrictEqual((yield* run(Effect.timeout(all(names, once), 100))).map(endOf), names)
    assert.sameMembers(ran, names)
  })))

it.effect("a member that does not invite shared requests gets none", () =>
  seeded(Effect.gen(function*() {
    const { all, wire } = yield* start(echo)
    wire.edit = (request) => ({ ...request, calls: undefined })
    wire.hidesInvitations = true
    yield* run(all(names))
    wire.requests.length = 0
    yield* run(all(names))
    assert.deepStrictEqual(wire.requests.map(({ start }) => start?.body), names)
  })))

it.effect("calls continue alone if a full connection does not accept their poll", () =>
  seeded(Effect.gen(function*() {
    const ran: Array<string> = []
    const { all, wire } = yield* start(recording(ran, 300))
    wire.edit = (request) => request.calls?.some(({ start }) => start === undefined) ? "refuse" : request
    const exits = yield* run(all(["a", "b", "fast", "c"], once))
    assert.deepStrictEqual(exits.map(endOf), ["a", "b", "fast", "c"])
    assert.sameMembers(ran, ["a", "b", "fast", "c"])
  })))

it.effect("the outcome is unknown after a failed poll, even if the poll was never sent", () =>
  seeded(Effect.gen(function*() {
    const ran: Array<string> = []
    const { all, wire } = yield* start(recording(ran, 300), { requestTimeout: 2000 })
    wire.edit = (request) => (request.calls?.[0] ?? request).start === undefined ? "refuse" : request
    const exits = yield* run(all(["a", "b", "fast", "c"], once))
    assert.deepStrictEqual(exits.map(endOf), ["a", "Unknown", "fast", "Unknown"])
    assert.sameMembers(ran, ["a", "b", "fast", "c"])
  })))

it.effect("calls whose request was never sent are no repeats", () =>
  seeded(Effect.gen(function*() {
    const { all, wire } = yield* start(echo)
    wire.edit = (request) => request.calls === undefined ? request : "refuse"
    assert.deepStrictEqual((yield* run(all(names, once))).map(endOf), names)
  })))

it.effect("calls that outlast their neighbor fail over promptly, as repeats", () =>
  seeded(Effect.gen(function*() {
    const { all, cluster } = yield* start(recording([], 600))
    const calls = yield* Effect.forkChild(all(["slow", "slow", "fast", "slow"]))
    yield* run(Effect.sleep(200))
    yield* cluster.network.isolate(cluster.leader.id)
    const exits = yield* run(Effect.timeout(Fiber.join(calls), 4000))
    assert.deepStrictEqual(exits.map((exit) => Exit.isSuccess(exit) && exit.value.isRepeat), [true, true, false, true])
  })))

it.effect("calls may run for longer than the request timeout", () =>
  seeded(Effect.gen(function*() {
    const { all } = yield* start(recording([], 12_000), { requestTimeout: 1000 })
    assert.deepStrictEqual((yield* run(all(["a", "b", "fast", "c"], once))).map(endOf), ["a", "b", "fast", "c"])
  })))

it.effect("closing the client ends its shared calls", () =>
  seeded(Effect.gen(function*() {
    const { all, close } = yield* start(recording([], 600))
    const calls = yield* Effect.forkChild(all(["fast", "a", "b"]))
    yield* run(Effect.andThen(Effect.sleep(100), close))
    assert.deepStrictEqual((yield* run(Fiber.join(calls))).map(endOf), ["fast", "Unknown", "Unknown"])
  })))

it("each call that starts makes a client busier, and a shared poll does not", () => {
  const isBusyAfter = (start: { readonly start?: { readonly body: string } }) => {
    const activity = new Activity()
    const calls = names.map((call) => ({ call, ...start }))
    activity.record({ part: "sql", call: "", calls, wait: 0 }, { seen: 0 }, 0, 0)
    return activity.isBusy
  }
  assert.deepStrictEqual([isBusyAfter({ start: { body: "" } }), isBusyAfter({})], [true, false])
})
