/** Effect builds IDs from the time and a machine ID, so they can collide. Messages with the same ID stay distinct. */
import { RunningClock } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect } from "effect"
import { MemoryNetwork } from "effect-raft"
import { Message, MessageStorage, Reply } from "effect/cluster"
import * as Fixtures from "../../../../../testing/src/internal/suites/messageStorage/fixtures.ts"
import * as TestStores from "../../../TestStores.ts"

const ann = Fixtures.address("User", "ann")
const inCluster = Effect.provide([MemoryNetwork.layer(), RunningClock.layer])

/** Two remote clients, each with its own stores. */
const clients = Effect.gen(function*() {
  yield* TestStores.three
  const storages = [yield* TestStores.remoteClient, yield* TestStores.remoteClient]
  const [one = assert.fail(), other = assert.fail()] = storages.map((services) =>
    Context.get(services, MessageStorage.MessageStorage)
  )
  return { one, other, fixtures: yield* Fixtures.make }
})

/** Gives the request `other` the ID of another request. */
const withIdOf = ({ envelope }: ReturnType<MessageFixtures["plain"]>, other: ReturnType<MessageFixtures["plain"]>) =>
  new Message.OutgoingRequest({ ...other, envelope: { ...other.envelope, requestId: envelope.requestId } })
type MessageFixtures = Effect.Success<typeof Fixtures.make>

describe("two clients that generate the same ID", () => {
  for (const value of [1, 2]) {
    it.effect(`get an error for the second request, which has ${value === 1 ? "the same" : "a different"} payload`, () =>
      Effect.gen(function*() {
        const { fixtures, one, other } = yield* clients
        const first = fixtures.plain(ann, 1)
        yield* one.saveRequest(first)
        const second = withIdOf(first, fixtures.plain(ann, value))
        const error = yield* Effect.flip(other.saveRequest(second))
        assert.include(String(error.cause), "another message has the id")
        assert.strictEqual((yield* one.saveRequest(first))._tag, "Success")
        assert.lengthOf(yield* one.unprocessedMessages([ann.shardId]), 1)
      }).pipe(Effect.scoped, inCluster))
  }

  it.effect("interrupt both of their requests, and an interrupt with the same ID does not hide a request", () =>
    Effect.gen(function*() {
      const { fixtures, one, other } = yield* clients
      const [first, second, third] = [fixtures.plain(ann, 1), fixtures.plain(ann, 2), fixtures.plain(ann, 3)]
      yield* Effect.forEach([first, second, third], (request) => one.saveRequest(request))
      const id = third.envelope.requestId
      const interrupt = (request: typeof first) =>
        Message.OutgoingEnvelope.interrupt({ address: ann, id, requestId: request.envelope.requestId })
      yield* one.saveEnvelope(interrupt(first))
      yield* other.saveEnvelope(interrupt(second))
      const found = yield* one.unprocessedMessages([ann.shardId])
      assert.deepStrictEqual(found.map(({ envelope }) => envelope._tag), [
        "Request",
        "Request",
        "Request",
        "Interrupt",
        "Interrupt"
      ])
    }).pipe(Effect.scoped, inCluster))
})

it.effect("a reply with the ID of a different reply is rejected rather than treated as a retry", () =>
  Effect.gen(function*() {
    const { fixtures, one } = yield* clients
    const message = fixtures.many(ann)
    const { requestId } = message.envelope
    yield* one.saveRequest(message)
    const chunk = fixtures.chunk(requestId, 0)
    yield* one.saveReply(chunk)
    yield* one.saveReply(chunk)
    const next = new Reply.ReplyWithContext({
      ...chunk,
      reply: new Reply.Chunk({ requestId, id: chunk.reply.id, sequence: 1, values: [1] })
    })
    const error = yield* Effect.flip(one.saveReply(next))
    assert.include(String(error.cause), "already has a different reply")
    assert.lengthOf(yield* one.repliesForUnfiltered([requestId]), 1)
  }).pipe(Effect.scoped, inCluster))

it.effect("a reply with a taken ID fails only its own caller, even if it is batched with other replies", () =>
  Effect.gen(function*() {
    const { fixtures, one } = yield* clients
    const messages = [fixtures.many(ann), fixtures.many(ann), fixtures.many(ann)]
    for (const message of messages) yield* one.saveRequest(message)
    const [chunk = assert.fail(), ...others] = messages.map(({ envelope }) => fixtures.chunk(envelope.requestId, 0))
    yield* one.saveReply(chunk)
    const { id, requestId } = chunk.reply
    const reply = new Reply.Chunk({ requestId, id, sequence: 1, values: [1] })
    const batch = [...others, new Reply.ReplyWithContext({ ...chunk, reply })]
    const saved = yield* Effect.forEach(batch, (each) => Effect.isSuccess(one.saveReply(each)), { concurrency: 3 })
    assert.deepStrictEqual(saved, [true, true, false])
    assert.lengthOf(yield* one.repliesForUnfiltered(messages.map(({ envelope }) => envelope.requestId)), 3)
  }).pipe(Effect.scoped, inCluster))
