/** Reservations alongside writers and interruptions, with network latency, in virtual time. */
import * as Sql from "@effect-raft/sql"
import { TestCluster } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Context, Duration, Effect, Layer, Random } from "effect"
import { Raft, Replicated } from "effect-raft"
import { Transport } from "effect-raft/Transport"
import { SqlClient } from "effect/sql"
import { vi } from "vitest"
import * as Seeds from "../../../../../../test/fixtures/Seeds.ts"
import { withPurpose } from "../../../../src/internal/client/connection/sqlClient.ts"
import { WriteBarrier } from "../../../../src/internal/member/transactions/writeBarrier.ts"
import { encodeV2 } from "../../../../src/internal/statements/protocol/commandCodec.ts"

type Cluster = TestCluster.ScenarioCluster<SqlClient.SqlClient>

const ids = ["n1", "n2", "n3"]
const seeds = Seeds.several(2, 2)

/** A reordered message can need a retransmission, which the default timers of a scenario delay by seconds. */
const config = { electionTimeout: 400, heartbeatInterval: 100 }

const node = (options: Raft.Options) =>
  Replicated.node([Sql.service({ file: ":memory:", allows: ["read", "change"] })], options)

const run = (text: string) => SqlClient.SqlClient.use((sql) => sql.unsafe(text))
const increment = run("UPDATE counter SET n = n + 1")

/** Starts with a reservation, and fails on its first conflict. */
const reserved = (pause = 20) =>
  withPurpose("interactive", Effect.all([run("SELECT n FROM counter"), Effect.sleep(pause), increment]))

const millisOf = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.map(Effect.timed(effect), ([time]) => Duration.toMillis(time))

const remote = ({ network: { join } }: Cluster) =>
  Sql.layerClient().pipe(
    Layer.provide(Replicated.client([Sql.Remote], { members: ids.map((id) => ({ id, address: id })) })),
    Layer.provide(Layer.succeed(Transport, Transport.of({ join })))
  )

type Run = <A, E>(effect: Effect.Effect<A, E, SqlClient.SqlClient>) => Effect.Effect<A, E>

describe.each(seeds)("with seed %i", (seed) => {
  /** `backends` has each member and a remote client. */
  const scenario = <E>(test: (cluster: Cluster, backends: ReadonlyArray<Run>) => Effect.Effect<void, E>) =>
    TestCluster.scenario(node, (cluster) =>
      Effect.gen(function*() {
        yield* cluster.leader.run(run("CREATE TABLE counter AS SELECT 0 AS n"))
        yield* cluster.network.change({ delay: [1, 25], reorder: 0.1 })
        const sql = Context.get(yield* Layer.build(remote(cluster)), SqlClient.SqlClient)
        const client: Run = (effect) => Effect.provideService(effect, SqlClient.SqlClient, sql)
        yield* Random.withSeed(test(cluster, [...ids.map((id) => cluster.node(id).run), client]), seed)
      }), { seed, config })

  const followerOf = (cluster: Cluster) =>
    cluster.leader.run(Raft.Raft.use(({ status }) => Effect.map(status, ({ id }) => id === "n1" ? "n2" : "n1")))

  it.effect("a reserved transaction does not conflict with writes in flight, and writers do not starve", () =>
    scenario(Effect.fnUntraced(function*(_, backends) {
      const writes = backends.map(() => 0)
      const interrupted = Effect.flatMap(Random.nextIntBetween(1, 1500), (at) => Effect.timeoutOption(reserved(), at))
      for (const [at, on] of backends.entries()) {
        yield* Effect.forkChild(Effect.forever(Effect.map(on(increment), () => writes[at]!++)))
      }
      for (const concurrency of [1, 4]) {
        const rounds = Effect.replicateEffect(Effect.andThen(reserved(), interrupted), 4)
        writes.fill(0)
        yield* Effect.forEach(backends, (on) => on(rounds), { concurrency })
        assert.isAbove(Math.min(...writes), 2)
      }
    })))

  it.effect("an interruption at any time releases the reservation", () =>
    scenario(Effect.fnUntraced(function*(cluster, backends) {
      const closingClient: Run = (effect) => Effect.provide(effect, Layer.orDie(remote(cluster)), { local: true })
      for (const [index, on] of [...backends, closingClient].entries()) {
        for (let at = 0; at < 600; at += yield* Random.nextIntBetween(1, Seeds.amount(30, 30, 90))) {
          yield* on(Effect.timeoutOption(reserved(), at))
          yield* Effect.sleep(300)
          assert.isBelow(yield* millisOf(cluster.leader.run(increment)), 1000, `backend ${index} at ${at} ms`)
        }
      }
    })))

  it.effect("a member that stops after an interruption releases the reservation", () =>
    scenario(Effect.fnUntraced(function*(cluster) {
      const follower = cluster.node(yield* followerOf(cluster))
      yield* follower.run(Effect.timeoutOption(reserved(10_000), 1000))
      yield* follower.stop
      assert.isBelow(yield* millisOf(cluster.leader.run(increment)), 1000)
    })))

  it.effect("a reserved transaction that can be retried waits for no follower", () =>
    scenario(Effect.fnUntraced(function*(cluster) {
      yield* cluster.network.change({ delay: [1, 1], reorder: 0 })
      yield* cluster.node(yield* followerOf(cluster)).kill
      const body = Effect.all([run("SELECT n FROM counter"), Effect.sleep(2), increment])
      const transaction = SqlClient.SqlClient.use((sql) => sql.withTransaction(body))
      const contended = Effect.replicateEffect(transaction, 16, { concurrency: 16 })
      assert.isBelow(yield* millisOf(cluster.leader.run(contended)), 900)
    })))

  it.effect("members log no reports for transactions that can be retried", () =>
    scenario(Effect.fnUntraced(function*(cluster) {
      const reports = vi.spyOn(WriteBarrier.prototype, "apply")
      const body = Effect.all([run("SELECT n FROM counter"), Effect.sleep(2), increment])
      const transaction = SqlClient.SqlClient.use((sql) => sql.withTransaction(body))
      yield* cluster.leader.run(Effect.replicateEffect(transaction, 16, { concurrency: 16 }))
      assert.strictEqual(reports.mock.calls.length, 0)
      yield* cluster.leader.run(reserved())
      assert.isNotEmpty(reports.mock.calls)
    }, Effect.ensuring(Effect.sync(() => vi.restoreAllMocks())))))

  it.effect("a partitioned member delays one reservation by about a second", () =>
    scenario(Effect.fnUntraced(function*(cluster) {
      yield* cluster.node(yield* followerOf(cluster)).isolate
      assert.isBelow(yield* millisOf(cluster.leader.run(reserved())), 2000)
      assert.isBelow(yield* millisOf(cluster.leader.run(reserved())), 1000)
    })))

  it.effect("a member that keeps reporting but never drains delays a reservation by one lease", () =>
    scenario(Effect.fnUntraced(function*(cluster) {
      const id = yield* cluster.node(yield* followerOf(cluster)).kill
      const alive = encodeV2({ kind: "reservation", action: "alive", name: `${id}\n`, lease: 5000 })
      const report = cluster.leader.run(Raft.Raft.use(({ propose }) => propose(alive)))
      yield* Effect.forkChild(Effect.replicateEffect(Effect.delay(report, 250), 40))
      assert.closeTo(yield* millisOf(cluster.leader.run(reserved())), 5500, 500)
    })))

  it.effect("a member that is down delays one reservation, and is waited for again after its restart", () =>
    scenario(Effect.fnUntraced(function*(cluster) {
      const id = yield* cluster.node(yield* followerOf(cluster)).kill
      assert.isBelow(yield* millisOf(cluster.leader.run(reserved())), 2000)
      assert.isBelow(yield* millisOf(cluster.leader.run(reserved())), 1000)
      yield* cluster.start(id)
      yield* Effect.sleep(5000)
      yield* Effect.forkChild(Effect.forever(cluster.node(id).run(increment)))
      yield* Effect.replicateEffect(cluster.leader.run(reserved()), 10)
    })))
})
