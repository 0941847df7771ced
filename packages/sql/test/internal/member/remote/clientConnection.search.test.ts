/** SQL and a custom part over the connection of `Replicated.client`, in virtual time. */
import * as Sql from "@effect-raft/sql"
import { TestCluster } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer, Stream } from "effect"
import { Locks, type MemoryNetwork, Part, Raft, Replicated } from "effect-raft"
import { Transport } from "effect-raft/Transport"
import { SqlClient } from "effect/sql"
import { encode } from "../../../../src/internal/statements/protocol/commandCodec.ts"
import { command, request } from "../../../OneDatabase.ts"
import * as SlowSum from "../../../SlowSum.ts"

const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))

const nodeOf = (allows?: Sql.Allowed) => (options: Raft.Options) =>
  Replicated.node([Sql.service({ file: ":memory:", allows }), Locks.layer, SlowSum.part()], options)

const open = nodeOf(["read", "change", "schema"])

const connect = ({ join }: MemoryNetwork.MemoryNetwork["Service"], requestTimeout = 30_000) =>
  Sql.layerClient().pipe(
    Layer.provideMerge(Replicated.client([Sql.Remote, SlowSum.Remote, Locks.Locks], { members, requestTimeout })),
    Layer.provide(Layer.succeed(Transport, Transport.of({ join }))),
    Layer.build,
    Effect.map((services) => ({
      sql: Context.get(services, SqlClient.SqlClient),
      raw: Context.get(services, Sql.Remote),
      sum: Context.get(services, SlowSum.Remote),
      services
    }))
  )

const local = (text: string) => Effect.flatMap(SqlClient.SqlClient, (sql) => sql.unsafe(text).values)

describe("Sql.layerClient", () => {
  it.effect("returns a result of several chunks, streams, and keeps a view on one member", () =>
    TestCluster.scenario(open, ({ leader, network }) =>
      Effect.gen(function*() {
        const { sql } = yield* connect(network)
        const blob = Uint8Array.from({ length: 1_000_000 }, (_, index) => index % 251)
        yield* sql`CREATE TABLE t (value)`
        yield* sql`INSERT INTO t VALUES (${blob})`
        const [row] = yield* sql<{ value: Uint8Array }>`SELECT value FROM t`
        assert.strictEqual(Buffer.compare(row!.value, blob), 0)
        assert.strictEqual(yield* Stream.runCount(sql`SELECT 1 FROM t`.stream), 1)
        const counts = Effect.gen(function*() {
          const before = yield* sql`SELECT count(*) FROM t`.values
          yield* Effect.forkChild(leader.run(local("DELETE FROM t")))
          yield* Effect.sleep(1000)
          return [before, yield* sql`SELECT count(*) FROM t`.values]
        })
        assert.deepStrictEqual(yield* Effect.provideService(Sql.readOnly(counts), SqlClient.SqlClient, sql), [
          [[1]],
          [[1]]
        ])
      })))

  it.effect("continues a transaction on another member when its member is killed", () =>
    TestCluster.scenario(open, ({ leader, network }) =>
      Effect.gen(function*() {
        const { sql } = yield* connect(network)
        yield* sql`CREATE TABLE t AS SELECT 1 AS n`
        let runs = 0
        yield* sql.withTransaction(Effect.gen(function*() {
          const [row] = yield* sql<{ n: number }>`SELECT n FROM t`
          if (runs++ === 0) yield* leader.kill
          yield* sql`UPDATE t SET n = ${row!.n + 1}`
        }))
        assert.deepStrictEqual([runs, yield* sql`SELECT n FROM t`.values], [1, [[2]]])
      })))

  it.effect("applies each write once and returns its result while messages are lost and duplicated", () =>
    TestCluster.scenario(open, ({ heal, leader, network }) =>
      Effect.gen(function*() {
        const { sql, sum } = yield* connect(network, 600_000)
        yield* sql`CREATE TABLE t AS SELECT 0 AS n`
        yield* network.change({ loss: 0.15, duplication: 0.4, reorder: 0.3, delay: [0, 40] })
        for (let count = 1; count <= 30; count++) {
          assert.deepStrictEqual(yield* sql`UPDATE t SET n = n + 1 RETURNING n`.values, [[count]])
          assert.strictEqual(yield* sum.propose(Uint8Array.of(1)), count)
        }
        yield* Effect.andThen(heal, network.change({ loss: 0, duplication: 0, reorder: 0 }))
        assert.deepStrictEqual(yield* leader.run(local("SELECT n FROM t")), [[30]])
      })))

  it.effect("is rejected by members that have not opted in", () =>
    TestCluster.scenario(nodeOf(), ({ leader, network }) =>
      Effect.gen(function*() {
        yield* leader.run(local("CREATE TABLE t (n)"))
        const { sql } = yield* connect(network)
        for (const statement of [sql`SELECT n FROM t`, sql`INSERT INTO t VALUES (1)`]) {
          const { message, reason } = yield* Effect.flip(statement)
          assert.strictEqual(reason._tag, "AuthorizationError")
          assert.include(message, "`allows`")
        }
      })))

  it.effect("runs only what `allows` permits, and cannot append raw commands", () =>
    TestCluster.scenario(nodeOf(["read"]), ({ leader, network }) =>
      Effect.gen(function*() {
        yield* leader.run(local("CREATE TABLE t (n)"))
        const { raw, sql } = yield* connect(network)
        const insert = sql`INSERT INTO t VALUES (1)`
        for (const write of [insert, sql.withTransaction(insert), sql`SELECT 1; DROP TABLE t`]) {
          assert.strictEqual((yield* Effect.flip(write)).reason._tag, "AuthorizationError")
        }
        assert.include((yield* Effect.flip(sql`selec 1`)).message, "check it for a typo")
        assert.notInclude((yield* Effect.flip(sql`/* old */ DROP TABLE t`)).message, "typo")
        assert.strictEqual((yield* Effect.flip(raw.propose(encode(command(request("DROP TABLE t"))))))._tag, "Busy")
        assert.strictEqual((yield* Effect.flip(raw.read(undefined)))._tag, "Busy")
        assert.isTrue(Exit.hasDies(yield* Effect.exit(raw.request("not a message"))))
        assert.deepStrictEqual(yield* sql`SELECT n FROM t`, [])
      })))

  it.effect("rejects a statement for which `allows` throws, with the error's message", () =>
    TestCluster.scenario(
      nodeOf(() => {
        throw new Error("no such role")
      }),
      ({ leader, network }) =>
        Effect.gen(function*() {
          yield* leader.run(local("CREATE TABLE t (n)"))
          const { sql } = yield* connect(network)
          const insert = sql`INSERT INTO t VALUES (1)`
          for (const statement of [sql`SELECT n FROM t`, insert, sql.withTransaction(insert)]) {
            const { message, reason } = yield* Effect.flip(statement)
            assert.strictEqual(reason._tag, "AuthorizationError")
            assert.include(message, "no such role")
          }
          assert.deepStrictEqual(yield* leader.run(local("SELECT n FROM t")), [])
        })
    ))
})

describe("a remote part", () => {
  it.effect("is never offered over HTTP, even if the route allows everything", () =>
    TestCluster.scenario(open, ({ leader }) =>
      Effect.gen(function*() {
        yield* leader.run(SlowSum.SlowSum.use((sum) => sum.propose(Uint8Array.of(1))))
        const requests = [
          { part: "effect-raft/Sql", call: "a.1", start: { body: "" }, wait: 1000 },
          { part: "test/SlowSum", call: "a.2", start: { body: "", read: { seen: 0 } }, wait: 1000 },
          { do: [["test/SlowSum", "propose", "AQ=="]], key: "0123456789abcdef", first: 1, wait: 1000, speaks: 3 }
        ]
        for (const each of requests) {
          const { outcomes } = JSON.parse(
            yield* leader.run(Replicated.handleRequest(JSON.stringify(each), { allows: () => true }))
          )
          assert.hasAllKeys(outcomes[0], ["absent"])
        }
        assert.strictEqual(yield* leader.run(SlowSum.SlowSum.use((sum) => sum.read(undefined))), 1)
      })))

  it.effect("rejects a command that its check does not accept, before the log", () =>
    TestCluster.scenario(open, ({ network }) =>
      Effect.gen(function*() {
        const { sum } = yield* connect(network)
        assert.include(String(yield* Effect.exit(sum.propose(Uint8Array.of(1, 2)))), "a command is one byte")
        assert.strictEqual(yield* sum.read(undefined), 0)
      })))

  it.effect("responds to a query from another member if the leader's apply queue lags", () => {
    let lagging: string | undefined
    const nodeOf = (options: Raft.Options) => {
      const { definition } = SlowSum.part()
      const open = Effect.map(definition.open, (opened) => {
        const apply: Part.Machine["apply"] = (commands) =>
          Effect.delay(opened.machine.apply(commands), options.id === lagging ? "1 minute" : 0)
        return { ...opened, machine: { ...opened.machine, apply } }
      })
      return Replicated.node([Part.make({ ...definition, open }), Locks.layer], options)
    }
    return TestCluster.scenario(nodeOf, ({ leader, network }) =>
      Effect.gen(function*() {
        const { sum } = yield* connect(network, 5000)
        yield* leader.run(SlowSum.SlowSum.use((local) => local.propose(Uint8Array.of(1))))
        lagging = (yield* leader.run(Raft.Raft.use((raft) => raft.status))).id
        yield* sum.propose(Uint8Array.of(1))
        for (let count = 0; count < 3; count++) assert.strictEqual(yield* sum.read(undefined), 2)
        yield* Effect.sleep("1 minute")
      }), { config: { requestTimeout: 5000 } })
  })

  it.effect("with slow commands costs the same client no lock", () =>
    TestCluster.scenario(open, ({ network }) =>
      Effect.gen(function*() {
        const { services, sum } = yield* connect(network, 60_000)
        const slow = Effect.all(Effect.replicate(sum.propose(Uint8Array.of(250)), 4), { concurrency: "unbounded" })
        const replies = yield* Effect.provideContext(Locks.withLock("a", () => slow, { lease: 1500 }), services)
        assert.deepStrictEqual(replies, [250, 500, 750, 1000])
      })))
})

describe("a request to a part", () => {
  /** Runs a client of a part whose requests take as many seconds as they say. `events` has their starts and ends. */
  const scenario = (
    test: (
      remote: Part.Remote,
      events: Array<string>,
      cluster: TestCluster.ScenarioCluster<SlowSum.SlowSum>
    ) => Effect.Effect<void, unknown>
  ) => {
    const events: Array<string> = []
    const handle = (seconds: string) =>
      Effect.sync(() => events.push("started")).pipe(
        Effect.andThen(Effect.sleep(1000 * Number(seconds))),
        Effect.onExit((exit) => Effect.sync(() => events.push(Exit.isSuccess(exit) ? "done" : "interrupted"))),
        Effect.as(seconds)
      )
    const { definition } = SlowSum.part()
    const opened = Effect.suspend(() => SlowSum.part().definition.open)
    const part = Part.make({
      ...definition,
      open: Effect.map(opened, ({ machine }) => ({
        machine,
        connect: (client: Part.Access) => Effect.succeed({ client, served: { handle } })
      }))
    })
    return TestCluster.scenario(part, (cluster) =>
      Effect.gen(function*() {
        yield* cluster.leader.run(SlowSum.SlowSum.use((sum) => sum.propose(Uint8Array.of(1))))
        yield* test((yield* connect(cluster.network, 5000)).sum, events, cluster)
      }))
  }

  it.effect("runs once although it takes longer than requestTimeout", () =>
    scenario(Effect.fnUntraced(function*(remote, events) {
      assert.deepInclude(yield* remote.request("60"), { body: "60", isRepeat: false })
      assert.deepStrictEqual(events, ["started", "done"])
    })))

  it.effect("is interrupted with its caller", () =>
    scenario(Effect.fnUntraced(function*(remote, events) {
      yield* Effect.timeoutOption(remote.request("60"), "3 seconds")
      yield* Effect.sleep(100)
      assert.deepStrictEqual(events, ["started", "interrupted"])
    })))

  it.effect("that is not repeatable fails with Unknown when its member is lost, and expires there", () =>
    scenario(Effect.fnUntraced(function*(remote, events, cluster) {
      const { member } = yield* remote.request("0")
      yield* Effect.forkChild(Effect.delay(cluster.node(member).isolate, 500))
      assert.strictEqual((yield* Effect.flip(remote.request("60", { member, isRepeatable: false })))._tag, "Unknown")
      yield* Effect.sleep("15 seconds")
      assert.deepStrictEqual(events, ["started", "done", "started", "interrupted"])
    })))
})
