/** Tests nodes that are woken only by their timer or an awaited response, and nodes whose clock jumps. */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Exit } from "effect"
import { TestClock } from "effect/testing"
import * as TestNodes from "../../../../../test/fixtures/TestNodes.ts"

const { bytes, seeded } = TestNodes

/** Heartbeats are too rare to wake a node during a test. */
const config = { heartbeatInterval: 10_000, electionTimeout: 20_000 }

describe("a single node", () => {
  it.effect("detects a disk stall on time, and then stays idle", () =>
    seeded(Effect.gen(function*() {
      let delay = 0
      let clockReads = 0
      const baseClock = yield* Clock.Clock
      const counting: Clock.Clock = Object.assign(Object.create(baseClock), {
        currentTimeMillisUnsafe: () => (clockReads++, baseClock.currentTimeMillisUnsafe())
      })
      const making = TestNodes.make({
        ids: ["n1"],
        config,
        storage: (_, storage) => ({
          ...storage,
          write: (writes) => Effect.andThen(Effect.suspend(() => Effect.sleep(delay)), storage.write(writes))
        })
      })
      const nodes = yield* Effect.provideService(making, Clock.Clock, counting)
      yield* TestClock.adjust(45_000)
      const { raft } = yield* nodes.awaitLeader
      delay = 5000
      yield* Effect.forkChild(Effect.exit(raft.propose(bytes("a"))), { startImmediately: true })
      yield* TestClock.adjust(1200)
      assert.match((yield* raft.explain()).reasons.join(), /the disk of n1 is not responding/)

      clockReads = 0
      yield* TestClock.adjust(1000)
      assert.isBelow(clockReads, 20)
      yield* TestClock.adjust(5000)
      assert.notMatch((yield* raft.explain()).reasons.join(), /disk/)
    })))

  it.effect("applies timed state changes when they are due", () =>
    seeded(Effect.gen(function*() {
      let due = Number.POSITIVE_INFINITY
      const woken: Array<number> = []
      const nodes = yield* TestNodes.make({
        ids: ["n1"],
        config,
        forwards: true,
        machine: (_, machine) => ({
          ...machine,
          apply: (commands) => {
            due = (commands[0]?.now ?? 0) + 1000
            return machine.apply(commands)
          },
          due: () => woken.length > 0 ? Number.POSITIVE_INFINITY : due,
          wake: (now) => void woken.push(now)
        })
      })
      yield* TestClock.adjust(45_000)
      const { raft } = yield* nodes.awaitLeader
      yield* TestNodes.result(raft.propose(bytes("a")))
      yield* TestClock.adjust(900)
      assert.deepStrictEqual(woken, [])
      yield* TestClock.adjust(200)
      assert.lengthOf(woken, 1)
    })))
})

describe("a leader", () => {
  it.effect("responds as soon as another member has the entry", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ config })
      yield* TestClock.adjust(45_000)
      const leader = yield* nodes.awaitLeader
      yield* nodes.network.change({ delay: [5, 5] })
      for (const count of [1, 2, 3]) {
        assert.deepStrictEqual(yield* TestNodes.elapse(leader.raft.propose("a"), 20), Exit.succeed(count))
      }
    })))
})

describe("a node whose clock jumps forward", () => {
  it.effect("does not time out requests early", () =>
    seeded(Effect.gen(function*() {
      let ahead = 0
      let delay = 0
      const baseClock = yield* Clock.Clock
      const shiftedClock: Clock.Clock = Object.assign(Object.create(baseClock), {
        currentTimeMillisUnsafe: () => baseClock.currentTimeMillisUnsafe() + ahead
      })
      const making = TestNodes.make({
        ids: ["n1"],
        storage: (_, storage) => ({
          ...storage,
          write: (writes) => Effect.andThen(Effect.suspend(() => Effect.sleep(delay)), storage.write(writes))
        })
      })
      const { raft } = yield* (yield* Effect.provideService(making, Clock.Clock, shiftedClock)).awaitLeader
      delay = 500
      const caller = yield* Effect.forkChild(Effect.exit(raft.propose(bytes("a"))), { startImmediately: true })
      yield* TestClock.adjust(100)
      ahead = 60_000
      yield* TestClock.adjust(300)
      assert.isUndefined(caller.pollUnsafe())
      yield* TestClock.adjust(1000)
      assert.match(JSON.stringify(caller.pollUnsafe()), /"value":1/)
    })))
})

describe("a follower whose clock jumps forward", () => {
  it.effect("still honors the lease under which the leader may serve reads", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* nodes.awaitLeader
      const others = nodes.running().filter(({ id }) => id !== leader.id).map(({ id }) => id)
      let ahead = 0
      const baseClock = yield* Clock.Clock
      const shiftedClock: Clock.Clock = Object.assign(Object.create(baseClock), {
        currentTimeMillisUnsafe: () => baseClock.currentTimeMillisUnsafe() + ahead
      })
      for (const id of others) {
        yield* nodes.stop(id)
        yield* Effect.provideService(nodes.start(id), Clock.Clock, shiftedClock)
        yield* TestClock.adjust(1000)
      }
      const { term } = yield* leader.raft.status

      yield* nodes.network.isolate(leader.id)
      ahead = 60_000
      for (const id of others) {
        yield* Effect.forkChild(Effect.exit(nodes.get(id).raft.read("count")), { startImmediately: true })
      }
      yield* TestClock.adjust(200)

      for (const id of others) assert.strictEqual((yield* nodes.get(id).raft.status).term, term)
      // The lease is extended once. After that, the followers elect a new leader.
      yield* TestClock.adjust(2000)
      assert.include(others, (yield* nodes.awaitLeader).id)
    })))
})
