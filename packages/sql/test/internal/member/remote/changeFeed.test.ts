/** `sql.reactive` over `Sql.layerClient`, in virtual time. */
import * as Sql from "@effect-raft/sql"
import { TestCluster } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Queue, Stream } from "effect"
import { type MemoryNetwork, type Part, type Raft, Replicated } from "effect-raft"
import { Transport } from "effect-raft/Transport"
import { SqlClient } from "effect/sql"
import { TestClock } from "effect/testing"
import { failoverOf } from "../../../../src/internal/client/remote/partFailover.ts"
import { ChangeFeed } from "../../../../src/internal/member/remote/changeFeed.ts"

const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))

const nodeOf = (allows: Sql.Allowed) => (options: Raft.Options) => Sql.service({ file: ":memory:", allows })(options)

const local = (text: string) => Effect.flatMap(SqlClient.SqlClient, (sql) => sql.unsafe(text).values)

/** Waits for the followers too. One that applies this after a client's first poll would rerun its query. */
const create = Effect.andThen(local("CREATE TABLE t AS SELECT 0 AS n; CREATE TABLE other (n)"), Effect.sleep(1000))

/** Connects a client. `edit` changes the bytes of its requests, which `sent` counts. */
const connect = Effect.fnUntraced(
  function*({ join }: MemoryNetwork.MemoryNetwork["Service"], edit = (bytes: string) => bytes) {
    const transport = Layer.succeed(Transport, Transport.of({ join }))
    const client = yield* Layer.build(Layer.provide(Replicated.client([Sql.Remote], { members }), transport))
    const remote = Context.get(client, Sql.Remote)
    const sent = { count: 0 }
    const request: Part.Remote["request"] = (body, options) => {
      sent.count++
      return remote.request(` ${btoa(edit(atob(body.trim())))}`, options)
    }
    const layer = Layer.provide(Sql.layerClient(), Layer.succeed(Sql.Remote, { ...remote, request }))
    const sql = Context.get(yield* Layer.build(layer), SqlClient.SqlClient)
    return { sql, remote, sent, value: Effect.map(sql<{ n: number }>`SELECT n FROM t`, ([row]) => row?.n) }
  }
)

const after = <A, E>(seconds: number, results: Queue.Dequeue<A, E>) =>
  Effect.andThen(Effect.sleep(1000 * seconds), Queue.clear(results))

it.effect("a query reruns after any client's write to its table, and polling stops with the last query", () =>
  TestCluster.scenario(nodeOf(["read", "change"]), ({ leader, network }) =>
    Effect.gen(function*() {
      yield* leader.run(create)
      const [{ sent, sql, value }, second] = [yield* connect(network), yield* connect(network)]
      yield* Effect.scoped(Effect.gen(function*() {
        const results = yield* sql.reactiveMailbox(["T"], value)
        assert.deepStrictEqual(yield* after(1, results), [0])
        const writes = [
          leader.run(local("UPDATE t SET n = 1")),
          second.sql`UPDATE t SET n = 2`,
          sql`UPDATE t SET n = 3`
        ]
        for (const [index, write] of writes.entries()) {
          yield* write
          assert.deepStrictEqual(yield* after(1, results), [index + 1])
        }
        yield* sql`INSERT INTO other VALUES (1)`
        assert.deepStrictEqual(yield* after(12, results), [])
      }))
      const { count } = sent
      yield* leader.run(local("UPDATE t SET n = 4"))
      yield* Effect.sleep(1000)
      assert.strictEqual(sent.count, count)
      assert.deepStrictEqual(yield* Stream.runCollect(Stream.take(sql.reactive({ t: [] }, value), 1)), [4])
    })))

it.effect.each(["kill", "isolate"] as const)(
  "a query sees a write that its member has missed: %s",
  (fault) =>
    TestCluster.scenario(nodeOf(["read"]), (cluster) =>
      Effect.gen(function*() {
        yield* cluster.leader.run(create)
        const { remote, sql, value } = yield* connect(cluster.network)
        const results = yield* sql.reactiveMailbox({ t: [] }, value)
        assert.strictEqual(yield* Queue.take(results), 0)
        const { member } = yield* failoverOf(remote).send({ _tag: "CatchUp", options: {} }, [])
        yield* cluster.node(member)[fault]
        yield* Effect.sleep(2000)
        yield* cluster.node(member === "n1" ? "n2" : "n1").run(local("UPDATE t SET n = 1"))
        yield* Stream.fromQueue(results).pipe(Stream.filter((n) => n === 1), Stream.runHead, Effect.timeout(30_000))
      }))
)

it.effect("a query reruns periodically if the member ignores the request for changes, as older versions do", () =>
  TestCluster.scenario(nodeOf(["read"]), ({ leader, network }) =>
    Effect.gen(function*() {
      yield* leader.run(create)
      const { sql, value } = yield* connect(network, (bytes: string) => bytes.replace("changesAfter", "unknownField"))
      const results = yield* sql.reactiveMailbox(["t"], value)
      assert.strictEqual(yield* Queue.take(results), 0)
      yield* leader.run(local("UPDATE t SET n = 1"))
      assert.strictEqual((yield* after(2, results)).at(-1), 1)
    })))

it.effect("a client that may not read receives no table names, and its query fails", () =>
  TestCluster.scenario(nodeOf(["change"]), ({ network }) =>
    Effect.gen(function*() {
      const { remote, sql, value } = yield* connect(network)
      const { head } = yield* failoverOf(remote).send({ _tag: "CatchUp", options: {}, changesAfter: "" }, [])
      assert.hasAllKeys(head, ["_tag", "refusal"])
      const { reason } = yield* Effect.flip(Stream.runDrain(sql.reactive(["t"], value)))
      assert.strictEqual(reason._tag, "AuthorizationError")
    })))

it.effect("a feed names no tables for a cursor of another feed, or from before the names that it has dropped", () =>
  Effect.gen(function*() {
    const feed = new ChangeFeed("a")
    const { cursor } = yield* feed.poll("")
    feed.record(["t"])
    assert.deepStrictEqual((yield* feed.poll(cursor)).tables, ["t"])
    assert.isUndefined((yield* new ChangeFeed("b").poll(cursor)).tables)
    feed.record(["x".repeat(300_000)])
    assert.isUndefined((yield* feed.poll(cursor)).tables)
  }))

it.effect("a cursor that alternates between feeds gets only their changes, and keeps a bounded number of feeds", () =>
  Effect.gen(function*() {
    let cursor = ""
    const tablesOf = (feed: ChangeFeed) =>
      Effect.map(feed.peek(cursor), (changes) => {
        cursor = changes.cursor
        return changes.tables
      })
    const feeds = ["a", "b", "c"].map((id) => new ChangeFeed(id))
    const round = Effect.forEach(feeds, tablesOf)
    assert.deepStrictEqual(yield* round, [undefined, undefined, undefined])
    assert.deepStrictEqual(yield* round, [[], [], []])
    for (const feed of feeds) feed.record(["t"])
    assert.deepStrictEqual(yield* round, [["t"], ["t"], ["t"]])
    assert.deepStrictEqual(yield* round, [[], [], []])
    for (let id = 0; id < 100; id++) yield* tablesOf(new ChangeFeed(String(id)))
    assert.lengthOf(cursor.split("\n"), 16)
  }))

it.effect("a feed includes the changes of buffered commands, but does not wait for a slow command", () =>
  Effect.gen(function*() {
    const feed = new ChangeFeed("a")
    const { cursor } = yield* feed.peek("")
    feed.drained = Effect.andThen(Effect.sync(() => feed.record(["t"])), Effect.never)
    const peeking = yield* Effect.forkChild(feed.peek(cursor), { startImmediately: true })
    yield* TestClock.adjust(100)
    assert.deepStrictEqual((yield* Fiber.join(peeking)).tables, ["t"])
  }))
