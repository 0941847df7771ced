/** Delivery of requests, acknowledgements and interrupts that are duplicated, concurrent, or meant for a later run. */
import { RunningClock } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { type Message, MessageStorage, Sharding } from "effect/cluster"
import type { Rpc } from "effect/rpc"
import * as Fixtures from "../../../../../testing/src/internal/suites/messageStorage/fixtures.ts"
import { Claims } from "../../../../src/internal/cluster/messages/claims.ts"
import * as TestStores from "../../../TestStores.ts"

const ann = Fixtures.address("User", "ann")

const start = Effect.gen(function*() {
  const storage = yield* MessageStorage.MessageStorage
  /** The messages that a runner receives when it takes over the shard. */
  const waiting = Effect.andThen(
    storage.resetShards([ann.shardId]),
    Effect.map(
      storage.unprocessedMessages([ann.shardId]),
      (found) => found.map(({ envelope }) => envelope._tag === "Request" ? "request" : envelope.id)
    )
  )
  return { fixtures: yield* Fixtures.make, storage, waiting }
})

const alone = Effect.provide([TestStores.singleNode, RunningClock.layer])

describe("a request", () => {
  it.effect("is delivered by the next read if the read that claimed it is interrupted", () =>
    Effect.gen(function*() {
      const { fixtures, storage } = yield* start
      const [answered, open] = [fixtures.plain(ann), fixtures.plain(ann)]
      for (const message of [answered, open]) yield* storage.saveRequest(message)
      // A read that reaches its limit wakes the runner after it has claimed its messages.
      const runner = Layer.mock(Sharding.Sharding, {
        pollStorage: Effect.never,
        getShardId: () => ann.shardId,
        hasShardId: () => true
      })
      yield* Effect.provide(storage.saveReply(fixtures.exit(answered.envelope.requestId)), runner)
      const read = yield* Effect.timeoutOption(storage.unprocessedMessages([ann.shardId], { limit: 1 }), "1 second")
      assert.strictEqual(read._tag, "None")
      assert.lengthOf(yield* storage.unprocessedMessages([ann.shardId]), 1)
      assert.lengthOf(yield* storage.unprocessedMessages([ann.shardId]), 0)
    }).pipe(alone))

  it.effect("keeps its reply when its sender retries after a lost response", () =>
    Effect.gen(function*() {
      const { fixtures, storage } = yield* start
      const send = Effect.fnUntraced(function*<R extends Rpc.Any>(message: Message.OutgoingRequest<R>) {
        yield* storage.saveRequest(message)
        yield* storage.saveReply(fixtures.exit(message.envelope.requestId))
        assert.strictEqual((yield* storage.saveRequest(message))._tag, "Success")
        assert.lengthOf(yield* storage.repliesFor([message]), 1)
      })
      yield* send(fixtures.plain(ann))
      yield* send(fixtures.keyed(ann, "key"))
    }).pipe(alone))

  it.effect("is stored once if two callers send it concurrently", () =>
    Effect.gen(function*() {
      const { fixtures, storage, waiting } = yield* start
      const messages = [fixtures.keyed(ann, "key"), fixtures.keyed(ann, "key")]
      const saved = yield* Effect.forEach(messages, (message) => storage.saveRequest(message), { concurrency: 2 })
      assert.deepStrictEqual(saved.map(({ _tag }) => _tag), ["Success", "Duplicate"])
      assert.deepStrictEqual(yield* waiting, ["request"])
    }).pipe(alone))

  it.effect("with a chunked reply resumes after the latest acknowledgement, once all chunks are acknowledged", () =>
    Effect.gen(function*() {
      const { fixtures, storage, waiting } = yield* start
      const message = fixtures.many(ann)
      const { requestId } = message.envelope
      yield* storage.saveRequest(message)
      const interrupt = fixtures.interrupt(ann, requestId)
      yield* storage.saveEnvelope(interrupt)
      const chunks = [fixtures.chunk(requestId, 0), fixtures.chunk(requestId, 1)]
      const acks = chunks.map(({ reply }) => fixtures.ack(ann, requestId, reply.id))
      // Chunks are not buffered until the transaction ends.
      const saving = Effect.forEach(chunks, (chunk) => storage.saveReply(chunk))
      assert.lengthOf(yield* storage.withTransaction(Effect.andThen(saving, storage.repliesFor([message]))), 2)
      yield* Effect.forEach(acks.slice(0, 1), (ack) => storage.saveEnvelope(ack))
      assert.deepStrictEqual(yield* waiting, [])
      assert.deepStrictEqual((yield* storage.repliesFor([message])).map(({ id }) => id), [chunks[1]?.reply.id])
      yield* Effect.forEach(acks.slice(1), (ack) => storage.saveEnvelope(ack))
      assert.deepStrictEqual(yield* waiting, ["request", interrupt.envelope.id, acks[1]?.envelope.id])
      yield* storage.saveEnvelope(fixtures.interrupt(ann, requestId))
      assert.lengthOf(yield* waiting, 4)
      // A new run starts with no acknowledged chunks.
      yield* storage.clearReplies(requestId)
      assert.lengthOf(yield* waiting, 3)
    }).pipe(alone))
})

describe("a finished request", () => {
  it.effect("is deleted for any time and count limit that its runner passes", () =>
    Effect.gen(function*() {
      const { fixtures, storage } = yield* start
      const message = fixtures.plain(ann)
      yield* storage.saveRequest(message)
      yield* storage.saveReply(fixtures.exit(message.envelope.requestId))
      const remove = (completedBefore: number, limit: number) =>
        storage.deleteProcessed({ entityType: "User", completedBefore, limit })
      const found = [yield* remove(NaN, 9), yield* remove(-Infinity, 9), yield* remove(Infinity, 0.5)]
      assert.deepStrictEqual([...found, yield* remove(Infinity, Infinity)], [0, 0, 0, 1])
    }).pipe(alone))
})

describe("a message that a runner has read", () => {
  it("is read again after ten minutes if it is still unprocessed", () => {
    const claims = new Claims()
    const address = { shardId: { group: "g", id: 1 }, entityType: "User", entityId: "ann" }
    claims.add({ _tag: "Interrupt", id: "7", requestId: "1", address }, 7, 1000)
    assert.deepStrictEqual([claims.at(600_999).has(7), claims.at(601_000).has(7)], [true, false])
  })
})

describe("an interrupt", () => {
  it.effect("is delivered once, and again only if no exit followed it", () =>
    Effect.gen(function*() {
      const { fixtures, storage, waiting } = yield* start
      const message = fixtures.plain(ann)
      const { requestId } = message.envelope
      const [early, late] = [fixtures.interrupt(ann, requestId), fixtures.interrupt(ann, requestId)]
      yield* storage.saveRequest(message)
      yield* storage.saveEnvelope(early)
      yield* storage.saveEnvelope(early)
      assert.deepStrictEqual(yield* waiting, ["request", early.envelope.id])

      yield* storage.saveReply(fixtures.exit(requestId))
      yield* storage.saveEnvelope(early)
      yield* storage.saveEnvelope(late)
      assert.deepStrictEqual(yield* waiting, [])
      yield* storage.clearReplies(requestId)
      assert.deepStrictEqual(yield* waiting, ["request", late.envelope.id])
    }).pipe(alone))
})
