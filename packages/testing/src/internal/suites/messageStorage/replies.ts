/** What callers learn of their requests. */
import { assert } from "@effect/vitest"
import { MessageStorage } from "effect/cluster/MessageStorage"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Fixtures from "./fixtures.ts"

const ann = Fixtures.address("User", "ann")

export const replyCases = [
  [
    "returns the first request and its last reply for a key that is taken, however long the key is",
    Effect.gen(function*() {
      const storage = yield* MessageStorage
      const letters = yield* Fixtures.make
      const key = "k".repeat(1000)
      const first = letters.keyed(ann, key)
      const { requestId } = first.envelope
      assert.strictEqual((yield* storage.saveRequest(first))._tag, "Success")

      const again = yield* storage.saveRequest(letters.keyed(ann, key))
      assert.deepInclude(again, { _tag: "Duplicate", originalId: requestId, lastReceivedReply: Option.none() })
      assert.strictEqual((yield* storage.saveRequest(letters.keyed(ann, `${key}2`)))._tag, "Success")

      const exit = letters.exit(requestId, 7)
      yield* storage.saveReply(exit)
      const last = yield* storage.saveRequest(letters.keyed(ann, key))
      const reply = last._tag === "Duplicate" ? Option.getOrUndefined(last.lastReceivedReply) : undefined
      assert.strictEqual(reply?.id, exit.reply.id)
      const found = yield* storage.requestIdForPrimaryKey({ address: ann, tag: "WithKey", id: key })
      assert.deepStrictEqual(found, Option.some(requestId))
    })
  ],
  [
    "keeps a chunk until it is acknowledged, and delivers the request no further until then",
    Effect.gen(function*() {
      const storage = yield* MessageStorage
      const letters = yield* Fixtures.make
      const message = letters.many(ann)
      const { requestId } = message.envelope
      yield* storage.saveRequest(message)
      const chunk = letters.chunk(requestId, 0)
      yield* storage.saveReply(chunk)
      assert.deepStrictEqual((yield* storage.repliesFor([message])).map(({ id }) => id), [chunk.reply.id])

      yield* storage.saveEnvelope(letters.ack(ann, requestId, chunk.reply.id))
      assert.deepStrictEqual(yield* storage.repliesFor([message]), [])
      assert.lengthOf(yield* storage.repliesForUnfiltered([requestId]), 1)
      const next = yield* storage.unprocessedMessages([ann.shardId])
      assert.deepStrictEqual(next.map(({ envelope }) => envelope._tag), ["Request", "AckChunk"])
    })
  ],
  [
    "takes the same reply twice as one, and delivers nothing of an answered request",
    Effect.gen(function*() {
      const storage = yield* MessageStorage
      const letters = yield* Fixtures.make
      const message = letters.plain(ann)
      yield* storage.saveRequest(message)
      const exit = letters.exit(message.envelope.requestId, 3)
      yield* storage.saveReply(exit)
      yield* storage.saveReply(exit)
      assert.lengthOf(yield* storage.repliesFor([message]), 1)
      assert.deepStrictEqual(yield* storage.unprocessedMessages([ann.shardId]), [])
      assert.deepStrictEqual(yield* storage.unprocessedMessagesById([message.envelope.requestId]), [])
    })
  ],
  [
    "lets a request run again when its replies are cleared, but not for a reply that is no longer the last",
    Effect.gen(function*() {
      const storage = yield* MessageStorage
      const letters = yield* Fixtures.make
      const message = letters.plain(ann)
      const { requestId } = message.envelope
      yield* storage.saveRequest(message)
      const exit = letters.exit(requestId)
      yield* storage.saveReply(exit)
      yield* storage.clearReplies(requestId, { expectedReplyId: letters.next() })
      assert.lengthOf(yield* storage.repliesFor([message]), 1)
      yield* storage.clearReplies(requestId, { expectedReplyId: exit.reply.id })
      assert.lengthOf(yield* storage.repliesFor([message]), 0)
      assert.lengthOf(yield* storage.unprocessedMessages([ann.shardId]), 1)
    })
  ],
  [
    "stores the replies of a transaction if it succeeds, with those of the transactions inside it",
    Effect.gen(function*() {
      const storage = yield* MessageStorage
      const letters = yield* Fixtures.make
      const message = letters.plain(ann)
      yield* storage.saveRequest(message)
      const reply = storage.saveReply(letters.exit(message.envelope.requestId))
      const replies = Effect.map(storage.repliesFor([message]), ({ length }) => length)

      yield* Effect.flip(storage.withTransaction(Effect.andThen(reply, Effect.fail("no"))))
      assert.strictEqual(yield* replies, 0)
      const inner = Effect.andThen(storage.withTransaction(reply), replies)
      assert.strictEqual(yield* storage.withTransaction(inner), 0)
      assert.strictEqual(yield* replies, 1)
    })
  ]
] as const
