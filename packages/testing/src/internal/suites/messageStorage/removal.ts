/** `MessageStorageTest` cases for deleting requests. */
import { assert } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { address, storeCase } from "./fixtures.ts"

const ann = address("User", "ann")
const bob = address("User", "bob")

export const removalCases = [
  storeCase("finds an address's requests by tag across shards, and clears them", function*({ fixtures, storage }) {
    const moved = address("User", "ann", 9)
    const plain = fixtures.plain(ann)
    const keyed = fixtures.keyed(moved, "a")
    // Include the type `Users`, which must not match a lookup of `User`.
    const others = [fixtures.plain(bob), fixtures.plain(address("Users", "ann"))]
    yield* Effect.all([storage.saveRequest(plain), storage.saveRequest(keyed)])
    yield* Effect.forEach(others, (message) => storage.saveRequest(message))
    yield* storage.saveEnvelope(fixtures.interrupt(ann, plain.envelope.requestId))
    const find = (tag: string) =>
      Effect.map(
        storage.requestsForAddress({ address: ann, tag }),
        (found) => found.map(({ requestId }) => requestId)
      )
    assert.deepStrictEqual(yield* find("WithKey"), [String(keyed.envelope.requestId)])

    yield* storage.clearAddress(ann)
    assert.deepStrictEqual([...(yield* find("WithKey")), ...(yield* find("Plain"))], [])
    const left = yield* storage.unprocessedMessages([ann.shardId, moved.shardId])
    assert.deepStrictEqual(
      left.map(({ envelope }) => envelope.requestId),
      others.map(({ envelope }) => envelope.requestId)
    )
    assert.strictEqual((yield* storage.saveRequest(fixtures.keyed(ann, "a")))._tag, "Success")
  }),
  storeCase(
    "deletes the completed requests of a type, and keeps pending and restarted ones",
    function*({ fixtures, storage }) {
      const sent = ["done", "open", "again"].map((key) => fixtures.keyed(ann, key))
      yield* Effect.forEach(sent, (message) => storage.saveRequest(message))
      const [done = assert.fail(), , again = assert.fail()] = sent.map(({ envelope }) => envelope.requestId)
      yield* Effect.forEach([done, again], (id) => storage.saveReply(fixtures.exit(id)))
      yield* storage.clearReplies(again)
      yield* Effect.sleep(1000)

      const completedBefore = yield* Clock.currentTimeMillis
      const remove = (entityType: string) => storage.deleteProcessed({ entityType, completedBefore, limit: 10 })
      assert.strictEqual(yield* remove("Other"), 0)
      assert.strictEqual(yield* remove("User"), 1)
      const saved = yield* Effect.forEach(
        ["done", "open", "again"],
        (key) => storage.saveRequest(fixtures.keyed(ann, key))
      )
      assert.deepStrictEqual(saved.map(({ _tag }) => _tag), ["Success", "Duplicate", "Duplicate"])
    }
  ),
  storeCase(
    "deletes at most `limit` requests, and none completed after `completedBefore`",
    function*({ fixtures, storage }) {
      const finish = Effect.fnUntraced(function*(count: number) {
        for (let each = 0; each < count; each++) {
          const message = fixtures.plain(ann)
          yield* storage.saveRequest(message)
          yield* storage.saveReply(fixtures.exit(message.envelope.requestId))
        }
      })
      yield* finish(250)
      yield* Effect.sleep(1000)
      const completedBefore = yield* Clock.currentTimeMillis
      yield* Effect.sleep(1000)
      yield* finish(1)
      const remove = storage.deleteProcessed({ entityType: "User", completedBefore, limit: 230 })
      assert.deepStrictEqual([yield* remove, yield* remove, yield* remove], [230, 20, 0])
    }
  ),
  storeCase("drops replies and envelopes for a deleted request", function*({ fixtures, storage }) {
    const message = fixtures.plain(ann)
    const { requestId } = message.envelope
    yield* storage.saveRequest(message)
    yield* storage.clearAddress(ann)
    yield* storage.saveReply(fixtures.exit(requestId))
    yield* storage.saveEnvelope(fixtures.interrupt(ann, requestId))
    assert.deepStrictEqual(yield* storage.repliesFor([message]), [])
    assert.deepStrictEqual(yield* storage.unprocessedMessages([ann.shardId]), [])
  })
]
