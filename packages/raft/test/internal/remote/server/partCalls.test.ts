/** Tests how a member admits and answers the calls to a part that share a request. */
import { assert, it } from "@effect/vitest"
import { Effect, FiberSet } from "effect"
import type * as RaftConfig from "effect-raft/RaftConfig"
import { seeded } from "../../../../../../test/fixtures/TestNodes.ts"
import * as NodeAccess from "../../../../src/internal/hosting/nodeAccess.ts"
import { readResponse } from "../../../../src/internal/remote/protocol/clientMessages.ts"
import type { Channel } from "../../../../src/internal/remote/server/clientServer.ts"
import type { ServedPart } from "../../../../src/internal/remote/server/partCalls.ts"
import * as MixedCluster from "../../parts/MixedCluster.ts"

const starting = (...bodies: ReadonlyArray<string>) => bodies.map((body, at) => ({ call: `${at}`, start: { body } }))

const textOf = (calls: ReadonlyArray<object>) => JSON.stringify({ part: "p", call: "", calls, wait: 100 })

const lost = { outcomes: [{ lost: true as const }] }

const start = Effect.fnUntraced(function*(config: Partial<RaftConfig.Options> = {}) {
  const cluster = yield* MixedCluster.make({ config })
  const server = NodeAccess.server.find(cluster.leader.raft)!
  const ran: Array<string> = []
  const part: ServedPart = {
    fork: yield* FiberSet.makeRuntime(),
    commands: undefined,
    read: () => Effect.succeed(1),
    handle: (body) => {
      ran.push(body)
      return body === "slow" ? Effect.never : body.startsWith("die") ? Effect.die(body) : Effect.succeed(body)
    },
    storedIndex: () => 1000
  }
  const usual: Channel = { maxBytes: Infinity, isClosing: () => false, parts: new Map([["p", part]]) }
  const ask = (calls: ReadonlyArray<object>, channel: Partial<Channel> = {}) =>
    Effect.map(MixedCluster.run(server.answer(textOf(calls), { ...usual, ...channel })), (text) => readResponse(text)!)
  return { ask, cluster, ran, server }
})

it.effect("a caller cannot poll the shared calls of another", () =>
  seeded(Effect.gen(function*() {
    const { ask } = yield* start()
    const ada = { caller: { names: ["ada"] } }
    assert.deepStrictEqual((yield* ask(starting("slow", "a"), ada)).shared, [true, "a"])
    assert.deepStrictEqual((yield* ask([{ call: "0" }], { caller: { names: ["bob"] } })).shared, [lost])
    assert.deepStrictEqual((yield* ask([{ call: "0" }])).shared, [lost])
    assert.deepStrictEqual((yield* ask([{ call: "0" }], ada)).shared, [false])
  })))

it.effect("a client that may not use the part neither starts nor polls a call", () =>
  seeded(Effect.gen(function*() {
    const { ask, ran } = yield* start()
    yield* ask([{ call: "old", start: { body: "slow" } }])
    const { not, shared } = yield* ask([{ call: "old" }, ...starting("a")], { parts: new Map() })
    const absent = "this member accepts no requests for p from this client"
    assert.deepStrictEqual([not, shared, ran], ["now", [lost, { outcomes: [{ absent }] }], ["slow"]])
  })))

it.effect("the long name of an unknown part is not copied for each call", () =>
  seeded(Effect.gen(function*() {
    const { server } = yield* start()
    const calls = starting(...Array<string>(256).fill("a"))
    const text = JSON.stringify({ part: "x".repeat(100_000), call: "", calls, wait: 100 })
    const response = yield* MixedCluster.run(server.answer(text))
    assert.strictEqual(response.match(/"absent"/g)?.length, 256)
    assert.isBelow(response.length, text.length)
  })))

it.effect("each call counts against `maxRequests`, and a duplicate of the request starts none", () =>
  seeded(Effect.gen(function*() {
    const { ask, ran } = yield* start({ maxRequests: 2 })
    const { not, shared = [] } = yield* ask(starting("a", "b", "c"))
    assert.deepStrictEqual([not, ...shared.slice(0, 2)], ["now", "a", "b"])
    assert.include(JSON.stringify(shared[2]), "Overloaded")
    assert.deepStrictEqual((yield* ask(starting("a", "b", "c"))).shared, [lost, lost, lost])
    assert.deepStrictEqual(ran, ["a", "b"])
  })))

it.effect("results and errors that do not fit into the response stay on the member", () =>
  seeded(Effect.gen(function*() {
    const { ask } = yield* start()
    const long = "x".repeat(600)
    const { shared } = yield* ask(starting(long, long, `die${long}`, "a"), { maxBytes: 8000 })
    assert.deepStrictEqual(shared, [long, false, false, "a"])
    assert.deepStrictEqual((yield* ask([{ call: "1" }])).shared, [long])
  })))

it.effect("the response has the index that its queries reflect", () =>
  seeded(Effect.gen(function*() {
    const { ask } = yield* start()
    const { seen, shared } = yield* ask([{ call: "q", start: { body: "", read: { seen: 0 } } }, ...starting("a")])
    assert.deepStrictEqual([seen, shared], [1000, ["1", "a"]])
  })))

it.effect("a member that is cut off says so when the wait is over", () =>
  seeded(Effect.gen(function*() {
    const { ask, cluster } = yield* start()
    yield* cluster.network.isolate(cluster.leader.id)
    yield* MixedCluster.run(Effect.sleep(8000))
    assert.strictEqual((yield* ask(starting("slow", "slow"))).not, "leader")
  })))

it.effect("a crowded member turns away shared starts, but not shared polls", () =>
  seeded(Effect.gen(function*() {
    const { server } = yield* start()
    assert.include(server.shed(textOf(starting("a", "b"))), "isCrowded")
    assert.isUndefined(server.shed(textOf([{ call: "0" }, { call: "1" }])))
  })))

it.effect("a request has from 1 to 256 calls", () =>
  seeded(Effect.gen(function*() {
    const { ask } = yield* start()
    for (const count of [0, 257]) {
      assert.strictEqual((yield* ask(starting(...Array<string>(count).fill("a")))).not, "understood")
    }
  })))
