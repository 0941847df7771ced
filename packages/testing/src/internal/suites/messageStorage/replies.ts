/** `MessageStorageTest` cases for replies. */
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { address, storeCase } from "./fixtures.ts"

const ann = address("User", "ann")

export const replyCases = [
  storeCase(
    "returns the original request and its last reply for a duplicate key of any length",
    function*({ fixtures, storage }) {
      const key = "k".repeat(1000)
      const first = fixtures.keyed(ann, key)
      const { requestId } = first.envelope
      assert.strictEqual((yield* storage.saveRequest(first))._tag, "Success")

      const again = yield* storage.saveRequest(fixtures.keyed(ann, key))
      assert.deepInclude(again, { _tag: "Duplicate", originalId: requestId, lastReceivedReply: Option.none() })
      assert.strictEqual((yield* storage.saveRequest(fixtures.keyed(ann, `${key}2`)))._tag, "Success")

      const exit = fixtures.exit(requestId, 7)
      yield* storage.saveReply(exit)
      const last = yield* storage.saveRequest(fixtures.keyed(ann, key))
      const reply = last._tag === "Duplicate" ? Option.getOrUndefined(last.lastReceivedReply) : undefined
      assert.strictEqual(reply?.id, exit.reply.id)
      const found = yield* storage.requestIdForPrimaryKey({ address: ann, tag: "WithKey", id: key })
      assert.deepStrictEqual(found, Option.some(requestId))
    }
  ),
  storeCase(
    "returns a chunk until it is acknowledged, then delivers the request with the acknowledgement",
    function*({ fixtures, storage }) {
      const message = fixtures.many(ann)
      const { requestId } = message.envelope
      yield* storage.saveRequest(message)
      const chunk = fixtures.chunk(requestId, 0)
      yield* storage.saveReply(chunk)
      assert.deepStrictEqual((yield* storage.repliesFor([message])).map(({ id }) => id), [chunk.reply.id])

      yield* storage.saveEnvelope(fixtures.ack(ann, requestId, chunk.reply.id))
      assert.deepStrictEqual(yield* storage.repliesFor([message]), [])
      assert.lengthOf(yield* storage.repliesForUnfiltered([requestId]), 1)
      const next = yield* storage.unprocessedMessages([ann.shardId])
      assert.deepStrictEqual(next.map(({ envelope }) => envelope._tag), ["Request", "AckChunk"])
    }
  ),
  storeCase("deduplicates a reply, and does not deliver a completed request", function*({ fixtures, storage }) {
    const message = fixtures.plain(ann)
    yield* storage.saveRequest(message)
    const exit = fixtures.exit(message.envelope.requestId, 3)
    yield* storage.saveReply(exit)
    yield* storage.saveReply(exit)
    assert.lengthOf(yield* storage.repliesFor([message]), 1)
    assert.deepStrictEqual(yield* storage.unprocessedMessages([ann.shardId]), [])
    assert.deepStrictEqual(yield* storage.unprocessedMessagesById([message.envelope.requestId]), [])
  }),
  storeCase(
    "redelivers a request after its replies are cleared, unless `expectedReplyId` is not the last reply",
    function*({ fixtures, storage }) {
      const message = fixtures.plain(ann)
      const { requestId } = message.envelope
      yield* storage.saveRequest(message)
      const exit = fixtures.exit(requestId)
      yield* storage.saveReply(exit)
      yield* storage.clearReplies(requestId, { expectedReplyId: fixtures.next() })
      assert.lengthOf(yield* storage.repliesFor([message]), 1)
      yield* storage.clearReplies(requestId, { expectedReplyId: exit.reply.id })
      assert.lengthOf(yield* storage.repliesFor([message]), 0)
      assert.lengthOf(yield* storage.unprocessedMessages([ann.shardId]), 1)
    }
  ),
  storeCase(
    "stores the replies of a transaction and its nested transactions only if it succeeds",
    function*({ fixtures, storage }) {
      const message = fixtures.plain(ann)
      yield* storage.saveRequest(message)
      const reply = storage.saveReply(fixtures.exit(message.envelope.requestId))
      const replies = Effect.map(storage.repliesFor([message]), ({ length }) => length)

      yield* Effect.flip(storage.withTransaction(Effect.andThen(reply, Effect.fail("no"))))
      assert.strictEqual(yield* replies, 0)
      const inner = Effect.andThen(storage.withTransaction(reply), replies)
      assert.strictEqual(yield* storage.withTransaction(inner), 0)
      assert.strictEqual(yield* replies, 1)
    }
  )
]
