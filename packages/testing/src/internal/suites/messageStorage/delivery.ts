/** `MessageStorageTest` cases for message delivery. */
import { assert } from "@effect/vitest"
import * as Clock from "effect/Clock"
import type { EntityAddress } from "effect/cluster/EntityAddress"
import type * as Message from "effect/cluster/Message"
import { MessageStorage } from "effect/cluster/MessageStorage"
import * as Effect from "effect/Effect"
import * as Fixtures from "./fixtures.ts"

const ann = Fixtures.address("User", "ann", 1)
const bob = Fixtures.address("User", "bob", 2)
const idsOf = (messages: ReadonlyArray<Message.Incoming<never>>) => messages.map(({ envelope }) => envelope.requestId)

/** Saves plain requests and returns their IDs. */
const send = Effect.fnUntraced(function*(...to: ReadonlyArray<EntityAddress>) {
  const storage = yield* MessageStorage
  const fixtures = yield* Fixtures.make
  return yield* Effect.forEach(to, (address) => {
    const message = fixtures.plain(address)
    return Effect.as(storage.saveRequest(message), message.envelope.requestId)
  })
})

const shards = [ann.shardId, bob.shardId]

export const deliveryCases = [
  [
    "delivers requests to the runner of their shard, in the order they were saved",
    Effect.gen(function*() {
      const storage = yield* MessageStorage
      const [first, second, third] = yield* send(bob, ann, bob)
      assert.deepStrictEqual(idsOf(yield* storage.unprocessedMessages([ann.shardId])), [second])
      assert.deepStrictEqual(idsOf(yield* storage.unprocessedMessages(shards)), [first, third])
    })
  ],
  [
    "delivers a message once, and again after a reset by ID, address or shard",
    Effect.gen(function*() {
      const storage = yield* MessageStorage
      const ids = yield* send(ann, ann)
      const read = Effect.map(storage.unprocessedMessages(shards), idsOf)
      assert.deepStrictEqual(yield* read, ids)
      assert.deepStrictEqual(yield* read, [])
      yield* storage.resetRequests(ids.slice(1))
      assert.deepStrictEqual(yield* read, ids.slice(1))
      yield* storage.resetAddress(bob)
      assert.deepStrictEqual(yield* read, [])
      yield* storage.resetAddress(ann)
      assert.deepStrictEqual(yield* read, ids)
      yield* storage.resetShards([ann.shardId])
      assert.deepStrictEqual(yield* read, ids)
    })
  ],
  [
    "returns messages beyond the limit in the next read",
    Effect.gen(function*() {
      const storage = yield* MessageStorage
      const ids = yield* send(ann, bob, ann)
      assert.deepStrictEqual(idsOf(yield* storage.unprocessedMessages(shards, { limit: 2 })), ids.slice(0, 2))
      assert.deepStrictEqual(idsOf(yield* storage.unprocessedMessages(shards, { limit: 2 })), ids.slice(2))
    })
  ],
  [
    "filters messages by address, and delivers none for an empty address list",
    Effect.gen(function*() {
      const storage = yield* MessageStorage
      const [, second] = yield* send(ann, bob)
      assert.deepStrictEqual(yield* storage.unprocessedMessages(shards, { addresses: [] }), [])
      assert.deepStrictEqual(idsOf(yield* storage.unprocessedMessages(shards, { addresses: [bob] })), [second])
    })
  ],
  [
    "does not deliver a scheduled request before it is due",
    Effect.gen(function*() {
      const storage = yield* MessageStorage
      const time = (yield* Clock.currentTimeMillis) + 20_000
      const message = (yield* Fixtures.make).keyed(ann, "later", time)
      yield* storage.saveRequest(message)
      const byId = storage.unprocessedMessagesById([message.envelope.requestId])
      yield* Effect.sleep(time - 100 - (yield* Clock.currentTimeMillis))
      assert.deepStrictEqual([...(yield* storage.unprocessedMessages(shards)), ...(yield* byId)], [])
      yield* Effect.sleep(200)
      assert.lengthOf(yield* byId, 1)
      assert.lengthOf(yield* storage.unprocessedMessages(shards), 1)
    })
  ],
  [
    "delivers an interrupt after its request",
    Effect.gen(function*() {
      const storage = yield* MessageStorage
      const [id = assert.fail()] = yield* send(ann)
      yield* storage.saveEnvelope((yield* Fixtures.make).interrupt(ann, id))
      const found = yield* storage.unprocessedMessages(shards)
      assert.deepStrictEqual(found.map(({ envelope }) => envelope._tag), ["Request", "Interrupt"])
    })
  ]
] as const
