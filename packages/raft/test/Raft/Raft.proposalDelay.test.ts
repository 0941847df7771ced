import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import * as TestNodes from "../../../../test/fixtures/TestNodes.ts"
import * as VirtualTime from "../../../../test/fixtures/VirtualTime.ts"

const { bytes, result, seeded } = TestNodes

const start = Effect.fnUntraced(function*({ config, ...options }: TestNodes.Options = {}) {
  const nodes = yield* TestNodes.make({ ...options, forwards: true, config: { proposalDelay: 50, ...config } })
  const leader = yield* nodes.awaitLeader
  const follower = nodes.get(leader.id === "n1" ? "n2" : "n1")
  yield* result(follower.raft.propose(bytes("first")))
  yield* TestClock.adjust(1000)
  return { follower, leader }
})

/** Proposes a command on each node, 20 ms apart, and returns when each was answered. */
const replyTimes = Effect.fnUntraced(function*(nodes: ReadonlyArray<TestNodes.Node>, command = "next") {
  const began = yield* Clock.currentTimeMillis
  const proposals = nodes.map(({ raft }, i) =>
    raft.propose(bytes(command)).pipe(Effect.delay(20 * i), Effect.andThen(Clock.currentTimeMillis))
  )
  const fiber = yield* Effect.forkChild(Effect.all(proposals, { concurrency: "unbounded" }), { startImmediately: true })
  for (let step = 0; step < 20; step++) {
    yield* Effect.replicateEffect(Effect.yieldNow, 50)
    yield* VirtualTime.pass(10)
  }
  return (yield* Fiber.join(fiber)).map((at) => at - began)
})

describe("proposalDelay", () => {
  it.effect("batches local and forwarded commands, counting from the first", () =>
    seeded(Effect.gen(function*() {
      const { follower, leader } = yield* start()
      assert.deepStrictEqual(yield* replyTimes([leader, leader, leader, leader]), [50, 50, 50, 110])
      assert.deepStrictEqual(yield* replyTimes([follower, leader, follower]), [50, 50, 50])
    })))

  it.effect("delays nothing if it is 0", () =>
    seeded(Effect.gen(function*() {
      const { follower, leader } = yield* start({ config: { proposalDelay: 0 } })
      assert.deepStrictEqual(yield* replyTimes([leader, follower]), [0, 20])
    })))

  it.effect("does not hold a full batch", () =>
    seeded(Effect.gen(function*() {
      const { follower, leader } = yield* start({ config: { maxEntriesPerMessage: 2, maxMessageBytes: 1000 } })
      for (const node of [leader, follower]) {
        assert.deepStrictEqual(yield* replyTimes([node, node]), [20, 20])
        assert.deepStrictEqual(yield* replyTimes([node], "x".repeat(1000)), [0])
      }
    })))

  it.effect("applies held commands once if the leader changes", () =>
    seeded(Effect.gen(function*() {
      const { follower, leader } = yield* start()
      const transfer = Effect.delay(leader.raft.transfer(follower.id), 10)
      const all = [leader.raft.propose(bytes("a")), follower.raft.propose(bytes("b")), transfer] as const
      yield* Effect.flatten(result(Effect.all(all, { concurrency: "unbounded" })))
      yield* TestClock.adjust(1000)
      assert.deepStrictEqual(follower.applied.toSorted(), ["a", "b", "first"])
    })))

  it.effect("lets a timed change wait for the batch", () =>
    seeded(Effect.gen(function*() {
      const woken: Array<string> = []
      const { leader } = yield* start({
        machine: (id, machine) => {
          let due = Number.POSITIVE_INFINITY
          return {
            ...machine,
            apply: (commands) => {
              due = (commands[0]?.now ?? 0) + 30
              return machine.apply(commands)
            },
            due: () => due,
            wake: () => {
              due = Number.POSITIVE_INFINITY
              woken.push(id)
            }
          }
        }
      })
      woken.length = 0
      assert.deepStrictEqual(yield* replyTimes([leader, leader, leader, leader]), [50, 50, 50, 110])
      assert.lengthOf(woken.filter((id) => id === leader.id), 2)
    })))
})
