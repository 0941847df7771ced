/** Effect makes ids of the time and the number of a machine. Two messages of one id are two messages all the same. */
import { RunningClock } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect } from "effect"
import { MemoryNetwork } from "effect-raft"
import { Message, MessageStorage, Reply } from "effect/cluster"
import * as Fixtures from "../../testing/src/internal/suites/messageStorage/fixtures.ts"
import * as TestStores from "./TestStores.ts"

const ann = Fixtures.address("User", "ann")
const inCluster = Effect.provide([MemoryNetwork.layer(), RunningClock.layer])

/** Two programs outside of the cluster, each with its own stores. */
const programs = Effect.gen(function*() {
  yield* TestStores.three
  const storages = [yield* TestStores.outside, yield* TestStores.outside]
  const [one = assert.fail(), other = assert.fail()] = storages.map((services) =>
    Context.get(services, MessageStorage.MessageStorage)
  )
  return { one, other, letters: yield* Fixtures.make }
})

/** Asks an entity for a number, under an id that another request has. */
const under = ({ envelope }: ReturnType<LettersOf["plain"]>, other: ReturnType<LettersOf["plain"]>) =>
  new Message.OutgoingRequest({ ...other, envelope: { ...other.envelope, requestId: envelope.requestId } })
type LettersOf = Effect.Success<typeof Fixtures.make>

describe("two programs that make the same id", () => {
  for (const value of [1, 2]) {
    it.effect(`get an error for the second request, which asks for ${value === 1 ? "the same" : "something else"}`, () =>
      Effect.gen(function*() {
        const { letters, one, other } = yield* programs
        const first = letters.plain(ann, 1)
        yield* one.saveRequest(first)
        const second = under(first, letters.plain(ann, value))
        const error = yield* Effect.flip(other.saveRequest(second))
        assert.include(String(error.cause), "another message has the id")
        assert.strictEqual((yield* one.saveRequest(first))._tag, "Success")
        assert.lengthOf(yield* one.unprocessedMessages([ann.shardId]), 1)
      }).pipe(Effect.scoped, inCluster))
  }

  it.effect("interrupt both of their requests, and do not hide one behind an interrupt", () =>
    Effect.gen(function*() {
      const { letters, one, other } = yield* programs
      const [first, second, third] = [letters.plain(ann, 1), letters.plain(ann, 2), letters.plain(ann, 3)]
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

it.effect("a reply that has the id of another one is refused, and does not pass for a repetition", () =>
  Effect.gen(function*() {
    const { letters, one } = yield* programs
    const message = letters.many(ann)
    const { requestId } = message.envelope
    yield* one.saveRequest(message)
    const chunk = letters.chunk(requestId, 0)
    yield* one.saveReply(chunk)
    yield* one.saveReply(chunk)
    const next = new Reply.ReplyWithContext({
      ...chunk,
      reply: new Reply.Chunk({ requestId, id: chunk.reply.id, sequence: 1, values: [1] })
    })
    const error = yield* Effect.flip(one.saveReply(next))
    assert.include(String(error.cause), "has another reply")
    assert.lengthOf(yield* one.repliesForUnfiltered([requestId]), 1)
  }).pipe(Effect.scoped, inCluster))
