/** Reservations, slow writes and reactive queries on three nodes, in virtual time. */
import * as Sql from "@effect-raft/sql"
import { TestCluster } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Duration, Effect, Fiber, Latch, Stream } from "effect"
import { Raft } from "effect-raft"
import { Unknown } from "effect-raft/RaftError"
import { type Command, make as makeMachine } from "effect-raft/StateMachine"
import { SqlClient } from "effect/sql"
import { TestClock } from "effect/testing"
import { observe } from "../../../../src/internal/member/replica/changes/observers.ts"
import { SlowApply } from "../../../../src/internal/member/replica/slowApply.ts"
import { ReservationQueue } from "../../../../src/internal/member/transactions/reservationQueue.ts"
import { memberLayer } from "../../../memberLayer.ts"

const database = (options: Raft.Options) => memberLayer({ ...options, file: ":memory:", reservationLease: "2 seconds" })

const run = (text: string) => SqlClient.SqlClient.use((sql) => sql.unsafe<{ n: number }>(text))
const transaction = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  SqlClient.SqlClient.use((sql) => sql.withTransaction(effect))

const setup = run("CREATE TABLE Counter AS SELECT 0 AS n")
const read = run("SELECT n FROM counter")
const increment = run("UPDATE counter SET n = n + 1")
const writer = Effect.forever(Effect.delay(increment, 50))

const millisOf = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.map(Effect.timed(effect), ([time]) => Duration.toMillis(time))

describe("a reservation", () => {
  it.effect("lets a transaction that outlasts the lease commit alongside a writer, and is then released", () =>
    TestCluster.scenario(database, (cluster) =>
      Effect.gen(function*() {
        yield* cluster.leader.run(setup)
        yield* Effect.forkChild(cluster.node("n1").run(writer))
        let attempts = 0
        yield* cluster.node("n2").run(transaction(Effect.gen(function*() {
          attempts++
          yield* Effect.replicateEffect(Effect.andThen(read, Effect.sleep(1500)), 5)
          yield* increment
        })))
        assert.isAtMost(attempts, 5)
        assert.isBelow(yield* millisOf(cluster.node("n3").run(increment)), 1000)
      })))

  it.effect("expires if its holder dies", () =>
    TestCluster.scenario(database, (cluster) =>
      Effect.gen(function*() {
        yield* cluster.leader.run(setup)
        const leader = yield* cluster.leader.run(Raft.Raft.use(({ status }) => Effect.map(status, ({ id }) => id)))
        const holder = cluster.node(leader === "n1" ? "n2" : "n1")
        const reserved = Latch.makeUnsafe()
        let attempts = 0
        const interfere = Effect.suspend(() =>
          ++attempts <= 3 ? cluster.leader.run(increment) : Effect.andThen(reserved.open, Effect.never)
        )
        yield* Effect.forkChild(Effect.exit(holder.run(transaction(Effect.andThen(read, interfere)))))
        yield* reserved.await
        // A follower can apply its reservation before the leader does.
        yield* Effect.delay(holder.kill, 100)
        const delay = yield* millisOf(cluster.leader.run(increment))
        assert.isAbove(delay, 1000)
        assert.isBelow(delay, 3000)
      })))

  it.effect("is named in the error of a transaction that is idle for longer than the lease", () =>
    TestCluster.scenario(database, (cluster) =>
      Effect.gen(function*() {
        yield* cluster.leader.run(setup)
        const idle = transaction(Effect.andThen(read, cluster.node("n1").run(increment)))
        assert.include(String(yield* Effect.flip(cluster.node("n2").run(idle))), "reservationLease (2000 ms)")
      })))

  it.effect("does not delay a transaction in afterCommit", () =>
    TestCluster.scenario(database, (cluster) =>
      Effect.gen(function*() {
        yield* cluster.leader.run(setup)
        const contended = (afterwards: Effect.Effect<void, never, SqlClient.SqlClient>) => {
          let attempts = 0
          return transaction(Effect.gen(function*() {
            yield* read
            if (++attempts <= 3) yield* cluster.node("n1").run(increment)
            yield* increment
            yield* SqlClient.SqlClient.use((sql) => sql.afterCommit(afterwards))
          }))
        }
        assert.isBelow(yield* millisOf(cluster.node("n2").run(contended(Effect.orDie(contended(Effect.void))))), 1500)
        assert.deepStrictEqual(yield* cluster.leader.run(read), [{ n: 8 }])
      })))

  it.effect("that a restart replays expires by cluster time", () =>
    Effect.gen(function*() {
      const queue = new ReservationQueue(yield* Clock.Clock)
      queue.apply({ action: "reserve", name: "old", lease: 5000 }, 0)
      queue.apply({ action: "reserve", name: "recent", lease: 5000 }, 59_000)
      queue.expire(60_000)
      queue.apply({ action: "renew", name: "old", lease: 5000 }, 60_000)
      assert.deepStrictEqual([queue.has("old"), queue.has("recent")], [false, true])
    }))
})

it.effect("a write that times out during a slow apply gets its reply, and a lost write stays unknown", () =>
  Effect.gen(function*() {
    const slow = new SlowApply(yield* Clock.Clock)
    const machine = observe({
      ...makeMachine({ apply: () => {}, read: () => {}, snapshot: () => new Uint8Array(), restore: () => {} }),
      apply: (commands) => Effect.delay(Effect.succeed(commands.map(({ payload }) => payload[0])), 20_000)
    }, [slow])
    const commandOf = (byte: number): Command => ({ position: { term: 1, index: byte }, payload: Uint8Array.of(byte) })
    // The commands are applied after they have been proposed.
    yield* Effect.forkChild(Effect.delay(Effect.forEach([1, 2], (byte) => machine.apply([commandOf(byte)])), 10))
    const propose = slow.extend(() => Effect.delay(Effect.fail(new Unknown({ position: undefined })), 5000), 5000)
    const outcomeOf = (byte: number) => Effect.catch(propose(Uint8Array.of(byte)), ({ _tag }) => Effect.succeed(_tag))
    const callers = yield* Effect.forkChild(Effect.forEach([1, 2, 3], outcomeOf, { concurrency: 3 }))
    yield* TestClock.adjust(50_000)
    assert.deepStrictEqual(yield* Fiber.join(callers), [1, 2, "Unknown"])
  }))

it.effect("a VACUUM that times out does not get the reply of the previous one", () =>
  TestCluster.scenario(database, (cluster) =>
    Effect.gen(function*() {
      const leader = cluster.node(
        yield* cluster.leader.run(Raft.Raft.use(({ status }) => Effect.map(status, ({ id }) => id)))
      )
      yield* leader.run(setup)
      yield* leader.run(run("VACUUM"))
      // The lease still allows the read that precedes the proposal.
      yield* leader.isolate
      assert.strictEqual((yield* Effect.flip(leader.run(run("VACUUM")))).reason._tag, "ConnectionError")
    })))

it.effect("a lost command does not get the reply of an equal one that was already being applied", () =>
  Effect.gen(function*() {
    const slow = new SlowApply(yield* Clock.Clock)
    const machine = observe({
      ...makeMachine({ apply: () => {}, read: () => {}, snapshot: () => new Uint8Array(), restore: () => {} }),
      apply: () => Effect.delay(Effect.succeed(["earlier"]), 20_000)
    }, [slow])
    const payload = Uint8Array.of(1)
    yield* Effect.forkChild(machine.apply([{ position: { term: 1, index: 1 }, payload }]), { startImmediately: true })
    const propose = slow.extend(() => Effect.delay(Effect.fail(new Unknown({ position: undefined })), 5000), 5000)
    const caller = yield* Effect.forkChild(Effect.catch(propose(payload), ({ _tag }) => Effect.succeed(_tag)))
    yield* TestClock.adjust(50_000)
    assert.strictEqual(yield* Fiber.join(caller), "Unknown")
  }))

it.effect("ROLLBACK as a statement fails inside a transaction", () =>
  TestCluster.scenario(database, (cluster) =>
    Effect.gen(function*() {
      const rollBack = SqlClient.SqlClient.use((sql) => sql`ROLLBACK`.unprepared)
      assert.include(String(yield* Effect.flip(cluster.leader.run(transaction(rollBack)))), "withTransaction")
    })))

describe("on a partitioned node", () => {
  it.effect("a reactive query resumes, whatever the case of its keys", () =>
    TestCluster.scenario(database, (cluster) =>
      Effect.gen(function*() {
        // If n3 applied the setup after the subscription, it would rerun the query.
        yield* cluster.node("n3").run(setup)
        const seen: Array<number | undefined> = []
        const live = SqlClient.SqlClient.use((sql) =>
          Stream.runForEach(
            sql.reactive(["COUNTER"], Effect.orDie(Effect.delay(read, 100))),
            ([row]) => Effect.sync(() => seen.push(row?.n))
          )
        )
        yield* Effect.forkChild(cluster.node("n3").run(live))
        yield* Effect.sleep("1 second")
        yield* cluster.node("n3").run(increment)
        yield* cluster.node("n3").isolate
        yield* Effect.sleep("20 seconds")
        yield* cluster.heal
        yield* Effect.sleep("15 seconds")
        yield* cluster.leader.run(increment)
        yield* Effect.sleep("2 seconds")
        assert.deepStrictEqual(seen, [0, 1, 2])
      })))

  it.effect("a query fails with a message that has no doubt, unless its maxAge allows a stale result", () =>
    TestCluster.scenario(database, (cluster) =>
      Effect.gen(function*() {
        const node = cluster.node("n3")
        yield* node.run(setup)
        // A node has no staleness bound until a heartbeat has given it one.
        yield* Effect.sleep("3 seconds")
        yield* node.isolate
        assert.notInclude(String(yield* Effect.flip(node.run(read))), "may have")
        const stale = (maxAge: Duration.Input) =>
          node.run(read.pipe(Sql.withConsistency({ consistency: "stale", maxAge })))
        assert.deepStrictEqual(yield* stale("1 hour"), [{ n: 0 }])
        assert.include(String(yield* Effect.flip(stale("100 millis"))), "nothing was written")
      })))
})

it.effect("a write that is overdue in a stuck entry is not promised to take effect", () =>
  Effect.gen(function*() {
    const slow = new SlowApply(yield* Clock.Clock)
    const machine = observe({
      ...makeMachine({ apply: () => {}, read: () => {}, snapshot: () => new Uint8Array(), restore: () => {} }),
      apply: () => Effect.never
    }, [slow])
    yield* Effect.forkChild(machine.apply([]))
    const committed = Effect.fail(new Unknown({ position: undefined, reason: "will take effect" }))
    const propose = slow.extend(() => Effect.delay(committed, 5000), 5000, Effect.succeed(true))
    const caller = yield* Effect.forkChild(Effect.flip(propose(Uint8Array.of(1))))
    yield* TestClock.adjust(10_000)
    assert.include((yield* Fiber.join(caller)).message, "may or may not take effect")
  }))
