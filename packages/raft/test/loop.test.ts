/** Tests a node that only its own timer or an awaited answer wakes, or whose clock jumps. */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Exit } from "effect"
import { TestClock } from "effect/testing"
import * as TestNodes from "./TestNodes.ts"

const { bytes, seeded } = TestNodes

/** Heartbeats are so rare that they wake nobody in time. */
const config = { heartbeatInterval: 10_000, electionTimeout: 20_000 }

describe("a node that is alone", () => {
  it.effect("finds out in time that its disk does not respond, and then rests", () =>
    seeded(Effect.gen(function*() {
      let pause = 0
      let looks = 0
      const usual = yield* Clock.Clock
      const counting: Clock.Clock = Object.assign(Object.create(usual), {
        currentTimeMillisUnsafe: () => (looks++, usual.currentTimeMillisUnsafe())
      })
      const making = TestNodes.make({
        ids: ["n1"],
        config,
        storage: (_, storage) => ({
          ...storage,
          write: (writes) => Effect.andThen(Effect.suspend(() => Effect.sleep(pause)), storage.write(writes))
        })
      })
      const nodes = yield* Effect.provideService(making, Clock.Clock, counting)
      yield* TestClock.adjust(45_000)
      const { raft } = yield* nodes.awaitLeader
      pause = 5000
      yield* Effect.forkChild(Effect.exit(raft.propose(bytes("a"))), { startImmediately: true })
      yield* TestClock.adjust(1200)
      assert.match((yield* raft.explain()).reasons.join(), /the disk of n1 is not responding/)

      looks = 0
      yield* TestClock.adjust(1000)
      assert.isBelow(looks, 20)
      yield* TestClock.adjust(5000)
      assert.notMatch((yield* raft.explain()).reasons.join(), /disk/)
    })))

  it.effect("makes the timed changes of its state when they are due", () =>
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
  it.effect("answers as soon as another member has the entry", () =>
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

describe("a node whose clock is set forward", () => {
  it.effect("gives its callers as much time as ever", () =>
    seeded(Effect.gen(function*() {
      let ahead = 0
      let pause = 0
      const usual = yield* Clock.Clock
      const set: Clock.Clock = Object.assign(Object.create(usual), {
        currentTimeMillisUnsafe: () => usual.currentTimeMillisUnsafe() + ahead
      })
      const making = TestNodes.make({
        ids: ["n1"],
        storage: (_, storage) => ({
          ...storage,
          write: (writes) => Effect.andThen(Effect.suspend(() => Effect.sleep(pause)), storage.write(writes))
        })
      })
      const { raft } = yield* (yield* Effect.provideService(making, Clock.Clock, set)).awaitLeader
      pause = 500
      const caller = yield* Effect.forkChild(Effect.exit(raft.propose(bytes("a"))), { startImmediately: true })
      yield* TestClock.adjust(100)
      ahead = 60_000
      yield* TestClock.adjust(300)
      assert.isUndefined(caller.pollUnsafe())
      yield* TestClock.adjust(1000)
      assert.match(JSON.stringify(caller.pollUnsafe()), /"value":1/)
    })))
})

describe("a follower whose clock is set forward", () => {
  it.effect("keeps its promise to the leader, which may still answer by its lease", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* nodes.awaitLeader
      const others = nodes.running().filter(({ id }) => id !== leader.id).map(({ id }) => id)
      let ahead = 0
      const usual = yield* Clock.Clock
      const set: Clock.Clock = Object.assign(Object.create(usual), {
        currentTimeMillisUnsafe: () => usual.currentTimeMillisUnsafe() + ahead
      })
      for (const id of others) {
        yield* nodes.stop(id)
        yield* Effect.provideService(nodes.start(id), Clock.Clock, set)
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
      // The promise is extended once. After that the others elect a leader among them.
      yield* TestClock.adjust(2000)
      assert.include(others, (yield* nodes.awaitLeader).id)
    })))
})
