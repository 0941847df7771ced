/** Tests graceful shutdown: the cluster is not left without a leader, and requests in flight complete. */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Exit, Fiber } from "effect"
import { TestClock } from "effect/testing"
import * as TestNodes from "../../../../../test/fixtures/TestNodes.ts"

const { result, seeded } = TestNodes

const config = { shutdownTimeout: 1000, electionTimeout: 5000, heartbeatInterval: 500 }

describe("a leader that shuts down", () => {
  it.effect("transfers leadership first, so that writes continue immediately", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ config })
      const leader = yield* nodes.awaitLeader
      yield* result(leader.raft.propose("a"))
      yield* TestClock.adjust(1000)

      const startedAt = yield* Clock.currentTimeMillis
      yield* result(nodes.stop(leader.id))
      const next = yield* nodes.awaitLeader
      assert.deepStrictEqual(yield* result(next.raft.propose("b")), Exit.succeed(2))

      assert.isBelow((yield* Clock.currentTimeMillis) - startedAt, 100)
    })))

  it.effect("transfers leadership to a live member, even if a stopped one has an equally long log", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ ids: ["n1", "n2", "n3", "n4", "n5"], config })
      const leader = yield* nodes.awaitLeader
      yield* result(leader.raft.propose("a"))
      yield* TestClock.adjust(1000)
      const first = nodes.running().find(({ id }) => id !== leader.id) ?? assert.fail("there is no follower")
      yield* result(nodes.stop(first.id))
      yield* TestClock.adjust(2 * config.electionTimeout)

      const startedAt = yield* Clock.currentTimeMillis
      yield* result(nodes.stop(leader.id))
      yield* nodes.awaitLeader

      assert.isBelow((yield* Clock.currentTimeMillis) - startedAt, 100)
    })))

  it.effect("also transfers leadership when the application is interrupted, as by a signal", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ config })
      const leader = yield* nodes.awaitLeader
      const application = yield* Effect.forkChild(Effect.ensuring(Effect.never, nodes.stop(leader.id)), {
        startImmediately: true
      })

      const startedAt = yield* Clock.currentTimeMillis
      yield* result(Fiber.interrupt(application))
      yield* nodes.awaitLeader

      assert.isBelow((yield* Clock.currentTimeMillis) - startedAt, 100)
    })))

  it.effect("stops without delay on a frozen clock", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ config })
      const leader = yield* nodes.awaitLeader
      yield* nodes.network.isolate(leader.id)
      yield* Effect.forkChild(Effect.exit(leader.raft.propose("lost")), { startImmediately: true })

      yield* nodes.stop(leader.id)

      assert.lengthOf(nodes.running(), 2)
    })))

  it.effect("stops within `shutdownTimeout` if no member can take over", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ config })
      const leader = yield* nodes.awaitLeader
      yield* nodes.network.isolate(leader.id)
      const lost = yield* Effect.forkChild(Effect.flip(leader.raft.propose("lost")), { startImmediately: true })

      const closing = yield* Effect.forkChild(nodes.stop(leader.id), { startImmediately: true })
      yield* TestClock.adjust(900)
      assert.deepStrictEqual([closing.pollUnsafe(), lost.pollUnsafe()], [undefined, undefined])
      yield* TestClock.adjust(200)
      assert.isDefined(closing.pollUnsafe())
      assert.strictEqual((yield* Fiber.join(lost))._tag, "Fatal")
    })))

  it.effect("waits for the transfer for at most one election timeout", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ config: { ...config, electionTimeout: 1000, shutdownTimeout: 4000 } })
      const leader = yield* nodes.awaitLeader
      yield* nodes.network.isolate(leader.id)

      const closing = yield* Effect.forkChild(nodes.stop(leader.id), { startImmediately: true })
      yield* TestClock.adjust(1100)
      assert.isDefined(closing.pollUnsafe())
    })))
})

describe("a node that shuts down", () => {
  const storage: TestNodes.Options["storage"] = (_, usual) => ({
    ...usual,
    write: (writes) => Effect.andThen(Effect.sleep(200), usual.write(writes)),
    takeSnapshot: (index, state) => Effect.andThen(Effect.sleep(200), usual.takeSnapshot(index, state))
  })
  const machine: TestNodes.Options["machine"] = (_, usual) => ({
    ...usual,
    read: (query, applied) => Effect.andThen(Effect.sleep(200), usual.read(query, applied))
  })
  const requests: ReadonlyArray<readonly [string, (raft: TestNodes.Node["raft"]) => Effect.Effect<unknown, unknown>]> =
    [
      ["a command", (raft) => raft.propose("b")],
      ["a read", (raft) => raft.read("count")],
      ["a snapshot request", (raft) => raft.snapshot]
    ]

  it.effect.each(requests)(
    "completes %s that is in flight, and rejects new ones",
    ([, submit]) =>
      seeded(Effect.gen(function*() {
        const nodes = yield* TestNodes.make({ ids: ["n1"], config, machine, storage })
        const { raft } = yield* nodes.awaitLeader
        yield* result(raft.propose("a"))
        const open = yield* Effect.forkChild(Effect.exit(submit(raft)), { startImmediately: true })
        yield* TestClock.adjust(1)

        const closing = yield* Effect.forkChild(nodes.stop("n1"), { startImmediately: true })
        yield* TestClock.adjust(10)
        const late = yield* TestNodes.elapse(Effect.flip(submit(raft)), 0)
        yield* TestClock.adjust(800)

        assert.isTrue(Exit.isSuccess(yield* Fiber.join(open)))
        assert.isTrue(Exit.isSuccess(late) && `${late.value}`.includes("its scope is closing"))
        assert.isDefined(closing.pollUnsafe())
      }))
  )
})
