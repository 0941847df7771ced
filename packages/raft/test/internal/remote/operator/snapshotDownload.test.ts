/** Tests an operator downloading a node's snapshot, in virtual time. */
import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect, Exit, Fiber, Schema, Stream } from "effect"
import { Membership } from "effect-raft/engine"
import * as Operator from "effect-raft/Operator"
import { Transport } from "effect-raft/Transport"
import { TestClock } from "effect/testing"
import * as TestNodes from "../../../../../../test/fixtures/TestNodes.ts"
import type { Remote } from "../../../../src/internal/remote/operator/operatorClient.ts"
import { download } from "../../../../src/internal/remote/operator/snapshotDownload.ts"
import { readSnapshot } from "../../../../src/internal/remote/protocol/operatorApi.ts"

const result = <A, E>(effect: Effect.Effect<A, E>) => Effect.flatten(TestNodes.result(effect))

/** Starts one node whose snapshot has several chunks, and an operator. */
const start = Effect.gen(function*() {
  const nodes = yield* TestNodes.make({ ids: ["n1"] })
  const { raft } = yield* nodes.awaitLeader
  const transport = Transport.of({ join: nodes.network.join })
  const operator = yield* Effect.provideService(
    Operator.connect({ members: [{ id: "n1", address: "n1" }] }),
    Transport,
    transport
  )
  yield* result(raft.propose("large".repeat(400_000)))
  yield* result(raft.snapshot)
  return { node: operator.node("n1"), nodes, raft }
})

const text = (chunks: Iterable<Uint8Array>): string => Buffer.concat([...chunks]).toString()

describe("an operator that downloads a snapshot", () => {
  it.effect("receives all of it, and delays a snapshot that is requested meanwhile", () =>
    TestNodes.seeded(Effect.gen(function*() {
      const { node, nodes, raft } = yield* start
      const before = text(nodes.get("n1").disk.snapshot)
      const { bytes, cluster, node: id, snapshot } = yield* result(node.readSnapshot)
      assert.deepStrictEqual([cluster, id, snapshot.size], ["raft", "n1", before.length])
      const copying = yield* Effect.forkChild(
        Stream.runCollect(Stream.tap(bytes, () => Effect.sleep("2 seconds"))),
        { startImmediately: true }
      )
      yield* result(raft.propose("later"))

      const taking = yield* Effect.forkChild(raft.snapshot, { startImmediately: true })
      yield* TestClock.adjust("4 seconds")
      assert.isUndefined(taking.pollUnsafe())

      assert.isTrue(text(yield* result(Fiber.join(copying))) === before)
      assert.isAbove(yield* result(Fiber.join(taking)), snapshot.index)
    })))

  it.effect("receives all of it although a concurrent download finishes first", () =>
    TestNodes.seeded(Effect.gen(function*() {
      const { node, raft } = yield* start
      const [slow, fast] = yield* result(Effect.all([node.readSnapshot, node.readSnapshot]))
      yield* result(raft.propose("later"))
      const taking = yield* Effect.forkChild(raft.snapshot, { startImmediately: true })
      yield* result(Stream.runDrain(fast.bytes))
      yield* TestClock.adjust("2 seconds")

      assert.lengthOf(text(yield* result(Stream.runCollect(slow.bytes))), slow.snapshot.size)
      yield* TestClock.adjust("2 seconds")
      assert.isDefined(taking.pollUnsafe())
    })))

  it.effect("does not delay a snapshot that was already waiting when the download started", () =>
    TestNodes.seeded(Effect.gen(function*() {
      const { node, raft } = yield* start
      const first = yield* result(node.readSnapshot)
      yield* result(raft.propose("later"))
      const taking = yield* Effect.forkChild(raft.snapshot, { startImmediately: true })
      yield* TestClock.adjust("1 second")
      const late = yield* result(node.readSnapshot)
      yield* result(Stream.runDrain(first.bytes))
      yield* TestClock.adjust("2 seconds")

      assert.isDefined(taking.pollUnsafe())
      assert.include((yield* result(Effect.flip(Stream.runDrain(late.bytes)))).message, "a newer snapshot replaced")
    })))

  it.effect("stops delaying snapshots when its reader ends early, fails or is interrupted", () =>
    TestNodes.seeded(Effect.gen(function*() {
      const { node, raft } = yield* start
      for (const reader of [Effect.succeed(false), Effect.fail("full"), Effect.never]) {
        const { bytes } = yield* result(node.readSnapshot)
        yield* result(Effect.ignore(Effect.timeout(Stream.runForEachWhile(bytes, () => reader), 100)))
        yield* result(raft.propose("later"))
        const [time] = yield* result(Effect.timed(raft.snapshot))
        assert.isBelow(Duration.toMillis(time), 1000)
      }
    })))

  it.effect("times out if it stops reading, and then gets an error that the snapshot was replaced", () =>
    TestNodes.seeded(Effect.gen(function*() {
      const { node, raft } = yield* start
      const { bytes } = yield* result(node.readSnapshot)
      yield* result(raft.propose("later"))
      yield* TestClock.adjust("31 seconds")
      yield* result(raft.snapshot)

      const error = yield* Effect.flip(result(Stream.runDrain(bytes)))

      assert.match(error.message, /a newer snapshot replaced the one at entry/)
    })))
})

describe("a snapshot download", () => {
  const snapshotOf = (size: number) => ({ index: 5, term: 1, membership: Membership.none, size, checksum: 0 })

  /**
   * Downloads `size` bytes from a node that sends at most `maxBytes` per response, with a latency of 100 milliseconds.
   */
  const copy = Effect.fnUntraced(function*(size: number, maxBytes: (offset: number) => number) {
    const ask: Remote["ask"] = (operation, payload) => {
      const { length, offset } = Schema.decodeUnknownSync(ChunkRequest)(payload)
      const bytes = new Uint8Array(Math.min(length, size - offset, maxBytes(offset))).fill(offset)
      const chunk = Schema.encodeSync(readSnapshot.success)({ snapshot: snapshotOf(size), bytes })
      return Effect.delay(Effect.orDie(Schema.decodeUnknownEffect(operation.success)(chunk)), 100)
    }
    const copying = Effect.flatMap(download({ ask }, "n1"), ({ bytes }) => Stream.runCollect(bytes))
    const [time, exit] = yield* result(Effect.timed(Effect.exit(copying)))
    return { time: Duration.toMillis(time), exit }
  })
  const ChunkRequest = Schema.Struct({ offset: Schema.Int, length: Schema.Int })

  it.effect("prefetches chunks, and emits them in order", () =>
    Effect.gen(function*() {
      const { exit, time } = yield* copy(85, () => 10)
      const expected = [0, 10, 20, 30, 40, 50, 60, 70].map((offset) => new Uint8Array(10).fill(offset))
      assert.deepStrictEqual(exit, Exit.succeed([...expected, new Uint8Array(5).fill(80)]))
      assert.isBelow(time, 500)
    }))

  it.effect("either is complete or fails", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual((yield* copy(0, () => 10)).exit, Exit.succeed([]))
      assert.deepStrictEqual((yield* copy(10, () => 10)).exit, Exit.succeed([new Uint8Array(10)]))
      for (const maxBytes of [(offset: number) => offset === 20 ? 9 : 10, () => 0]) {
        assert.include(String((yield* copy(85, maxBytes)).exit), "it sent only part of its snapshot")
      }
    }))
})
