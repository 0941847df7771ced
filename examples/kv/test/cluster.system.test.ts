import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Fiber } from "effect"
import { Busy } from "effect-raft/RaftError"
import { eventually } from "../../../test/fixtures/eventually.ts"
import * as Reply from "../src/Reply.ts"
import { events, request, requestJson, untilHealthy } from "./Client.ts"
import * as Cluster from "./Cluster.ts"

interface Status {
  readonly id: string
  readonly role: string
  readonly leader: string | null
}

const statusOf = (http: string) => Effect.map(request(http, "GET", "/status"), ({ text }): Status => JSON.parse(text))

/** Three nodes with an elected leader. */
const start = Effect.fnUntraced(function*(options?: Cluster.Options) {
  const { network, nodes } = yield* Cluster.start(["n1", "n2", "n3"], options)
  const all = Effect.forEach(nodes, ({ http }) => statusOf(http))
  const statuses = yield* eventually("all nodes agree on a leader", all, {
    until: ([first, ...others]) =>
      typeof first?.leader === "string" && others.every(({ leader }) => leader === first.leader)
  })
  const leader = nodes.find(({ id }) => id === statuses[0]?.leader)
  const followers = nodes.filter((node) => node !== leader)
  if (leader === undefined) return yield* Effect.die("there is no leader")
  return { network, leader, followers }
})

/** For tests in which an election must end within `requestTimeout`. */
const quickElections = { electionTimeout: 500 }

const requests = [
  ["PUT", "/kv/a", "1"],
  ["GET", "/kv/a", undefined],
  ["DELETE", "/kv/a", undefined],
  ["POST", "/kv/a/cas", `{"expect":null,"value":"1"}`],
  ["GET", "/kv?prefix=a", undefined]
] as const

describe.concurrent("three nodes", () => {
  it.live("every node accepts every request, even right after startup", () =>
    Effect.gen(function*() {
      const { nodes } = yield* Cluster.start(["n1", "n2", "n3"], quickElections)
      for (const { http, id } of nodes) {
        const statuses = yield* Effect.forEach(
          requests,
          ([method, path, body]) => Effect.map(requestJson(http, method, path, body), ([status]) => status)
        )
        assert.deepStrictEqual(statuses, [200, 200, 200, 200, 200], id)
        assert.strictEqual((yield* requestJson(http, "DELETE", "/kv/a"))[0], 200)
      }
    }))

  it.live("requests to the other nodes succeed without a retry during a leader change", () =>
    Effect.gen(function*() {
      const { followers, leader, network } = yield* start(quickElections)
      yield* network.isolate(leader.id)
      for (const { http, id } of followers) {
        const [status, body] = yield* requestJson(http, "PUT", `/kv/${id}`, id)
        assert.deepStrictEqual([status, Object(body).previous], [200, null])
        assert.strictEqual(Object((yield* requestJson(http, "GET", `/kv/${id}`))[1]).value, id)
      }
    }))

  it.live("a write on the leader becomes visible to stale reads on every node", () =>
    Effect.gen(function*() {
      const { followers, leader } = yield* start()
      const { index }: { readonly index: number } = JSON.parse(
        (yield* request(leader.http, "PUT", "/kv/a", { body: "1" })).text
      )
      for (const { http } of [leader, ...followers]) {
        yield* eventually(`${http} has the key`, requestJson(http, "GET", "/kv/a?consistency=stale"), {
          until: ([status]) => status === 200
        })
        assert.deepStrictEqual(yield* requestJson(http, "GET", "/kv/a?consistency=stale"), [200, { value: "1", index }])
        assert.deepStrictEqual(
          yield* requestJson(http, "GET", "/kv?consistency=stale"),
          [200, { entries: { a: "1" }, index }]
        )
      }
    }))

  it.live("a write on the leader is visible on every node at the requested consistency", () =>
    Effect.gen(function*() {
      const { followers, leader } = yield* start()
      for (const freshness of ["linearizable", "lease"]) {
        for (const { http } of [leader, ...followers]) {
          const { text } = yield* request(leader.http, "PUT", "/kv/a", { body: freshness })
          const { index }: { readonly index: number } = JSON.parse(text)

          const found = yield* requestJson(http, "GET", `/kv/a?consistency=${freshness}`)
          const listed = yield* requestJson(http, "GET", `/kv?consistency=${freshness}`)

          assert.deepStrictEqual(found, [200, { value: freshness, index }])
          assert.deepStrictEqual(listed, [200, { entries: { a: freshness }, index }])
        }
      }
    }))

  it.live("a bounded stale read succeeds on a connected follower, and is rejected on a partitioned one", () =>
    Effect.gen(function*() {
      const { followers: [follower], leader, network } = yield* start()
      if (follower === undefined) return yield* Effect.die("there is no follower")
      yield* request(leader.http, "PUT", "/kv/a", { body: "1" })
      const stale = (maxAge: number) => requestJson(follower.http, "GET", `/kv/a?consistency=stale&max-age=${maxAge}`)
      yield* eventually("the follower is up to date", stale(400), { until: ([status]) => status === 200 })

      yield* network.isolate(follower.id)

      yield* eventually("the follower is too stale", stale(400), { until: ([status]) => status === 421 })
      assert.strictEqual((yield* stale(600_000))[0], 200)
    }))

  it.live("every node streams the addresses of all other nodes", () =>
    Effect.gen(function*() {
      const { followers, leader } = yield* start()
      const nodes = [leader, ...followers]
      for (const { http } of nodes) {
        const { text } = yield* events(http, (text) => nodes.every((node) => text.includes(node.http)))
        assert.isTrue(nodes.every(({ http, id }) => text.includes(JSON.stringify({ id, http }))))
      }
    }))

  it.live("a partitioned leader returns Unknown for a command, and then NotLeader", () =>
    Effect.gen(function*() {
      const { leader, network } = yield* start(quickElections)
      yield* network.isolate(leader.id)
      const first = yield* Effect.forkChild(requestJson(leader.http, "PUT", "/kv/a", "1"), { startImmediately: true })
      yield* eventually("the leader is unhealthy", request(leader.http, "GET", "/health"), {
        until: ({ status }) => status === 503
      })

      const later = yield* Effect.forEach(
        requests,
        ([method, path, body]) => requestJson(leader.http, method, path, body),
        { concurrency: "unbounded" }
      )

      assert.deepStrictEqual(yield* Fiber.join(first), [504, { _tag: "Unknown" }])
      for (const response of later) assert.deepStrictEqual(response, [421, { _tag: "NotLeader", leader: null }])
      assert.strictEqual((yield* statusOf(leader.http)).leader, null)
      yield* network.heal
      yield* untilHealthy(leader.http)
    }))

  it.live("a node that stops disconnects its watchers and closes its port", () =>
    Effect.gen(function*() {
      const scope = yield* Effect.scope
      const { http, watcher } = yield* Effect.scoped(Effect.gen(function*() {
        const { http } = yield* Cluster.startOne()
        const watching = Effect.timeoutOption(events(http, () => false), "20 seconds")
        const watcher = yield* Effect.forkIn(watching, scope, { startImmediately: true })
        yield* events(http, (text) => text.includes("event: status"))
        return { http, watcher }
      }))
      // The stream is aborted: it neither ends normally nor runs until the watcher is satisfied.
      assert.isTrue(Exit.isFailure(yield* Fiber.await(watcher)))
      assert.isTrue(Exit.isFailure(yield* Effect.exit(request(http, "GET", "/health"))))
    }))
})

describe("a response", () => {
  it("to an overloaded request has Retry-After in whole seconds", () => {
    const response = Reply.ofError(new Busy({ retryAfter: 1001 }), () => undefined)

    assert.deepStrictEqual(
      [response.status, response.body, response.headers["Retry-After"]],
      [503, `{"_tag":"Busy"}`, "2"]
    )
    assert.strictEqual(Reply.ofError(new Busy({ retryAfter: 50 }), () => undefined).headers["Retry-After"], "1")
  })
})
