/** Tests that entries and chunks reach members after a failed read or send. */
import { assert, describe, it } from "@effect/vitest"
import { Deferred, Effect } from "effect"
import { Log, type Message } from "effect-raft/engine"
import * as Entries from "effect-raft/Entries"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import { Failed, type Storage, StorageError } from "effect-raft/Storage"
import { TestClock } from "effect/testing"
import { LogCache } from "../../../src/internal/driver/logCache.ts"
import * as MessageSender from "../../../src/internal/driver/messageSender.ts"
import * as ChunkSender from "../../../src/internal/driver/snapshots/chunkSender.ts"
import { append, chunk, membership } from "../../fixtures/Nodes.ts"

const broken = Effect.fail(
  new StorageError({ reason: new Failed({ operation: "read", path: "memory", cause: new Error("broken") }) })
)

/** Entries of ten bytes each. */
const entriesFrom = (first: number, last: number): Entries.Entries =>
  Entries.commands(first, 1, Array.from({ length: last - first + 1 }, () => new Uint8Array(9)))

const send = (message: Message.Message) => ({ _tag: "Send", to: "n2", message, after: 0 }) as const

/** Entries 1 to `last`, as the engine sends them. */
const all = (last: number) => send(append("n1", 1, [0, 0], Array.from({ length: last }, () => 1)))

/** A sender with a stubbed storage, on a network that accepts messages while `accepts` returns true. */
const make = Effect.fnUntraced(function*(disk: Partial<Storage["Service"]>, accepts: () => boolean = () => true) {
  const storage = { ...yield* MemoryStorage.make(MemoryStorage.makeDisk()), ...disk }
  const arrived: Array<string> = []
  const parts: Array<Message.AppendEntries> = []
  const unsent: Array<number> = []
  const tail = new LogCache(1024)
  const connection = {
    send: (_: string, { message }: { readonly message: Message.Message }) => {
      if (!accepts()) return false
      if (message._tag === "AppendEntries") {
        arrived.push(`${message.previous.index + 1} to ${message.last}`)
        parts.push(message)
      }
      if (message._tag === "InstallSnapshot") arrived.push(`chunk ${message.offset}`)
      return true
    }
  }
  const onUnsent = (_: string, from: number) => void unsent.push(from)
  const onUnreadable = () => Effect.void
  const chunks = yield* ChunkSender.make({
    clock: { now: () => 0 },
    storage,
    connection,
    unsent: onUnsent,
    onUnreadable
  })
  const sender = yield* MessageSender.make({
    maxMessageBytes: 30,
    maxHeldMessages: 10,
    storage,
    tail,
    connection,
    chunks,
    isWitness: () => false,
    unsent: onUnsent,
    onUnreadable
  })
  return { arrived, parts, sender, tail, unsent }
})

describe("entries that are only on disk", () => {
  it.effect("are reported as unsent after a failed read, and sent on the retry", () =>
    Effect.gen(function*() {
      let isBroken = true
      const { arrived, sender, unsent } = yield* make({
        read: (from, to) => isBroken ? broken : Effect.succeed(entriesFrom(from, to))
      })
      sender.send(all(2))
      yield* Effect.yieldNow
      assert.deepStrictEqual([arrived, unsent], [[], [1]])

      isBroken = false
      sender.send(all(2))
      yield* Effect.yieldNow
      assert.deepStrictEqual([arrived, unsent], [["1 to 2"], [1]])
    }))

  it.effect("are sent in batches, with one read in flight at a time", () =>
    Effect.gen(function*() {
      const isRead = yield* Deferred.make<void>()
      const { arrived, sender, unsent } = yield* make({
        read: (from, to, maxBytes) => Effect.as(Deferred.await(isRead), Entries.within(entriesFrom(from, to), maxBytes))
      })
      sender.send(all(5))
      sender.send(all(5))
      assert.deepStrictEqual([arrived, unsent], [[], [1]])

      yield* Deferred.succeed(isRead, undefined)
      yield* Effect.yieldNow
      assert.deepStrictEqual([arrived, unsent], [["1 to 3"], [1, 4]])
    }))
})

it.effect("entries that the network rejects are reported as unsent", () =>
  Effect.gen(function*() {
    let capacity = 1
    const { arrived, sender, tail, unsent } = yield* make({}, () => capacity-- > 0)
    tail.append(entriesFrom(1, 5))
    sender.send(all(5))
    assert.deepStrictEqual([arrived, unsent], [["1 to 3"], [4]])
  }))

it.effect("each part of a split message has its own previous entry and memberships", () =>
  Effect.gen(function*() {
    const { parts, sender, tail, unsent } = yield* make({})
    const terms = [1, 2, 2, 2, 3]
    const message = append("n1", 3, [0, 0], terms)
    const memberships = [1, 5].map((index) => ({ index, membership: membership(["n1", "n2"]) }))
    terms.forEach((term, i) => tail.append(Entries.commands(i + 1, term, [new Uint8Array(9)])))
    sender.send(send({ ...message, memberships }))
    assert.deepStrictEqual(
      parts.map(({ memberships, previous }) => [previous, memberships.map(({ index }) => index)]),
      [[{ index: 0, term: 0 }, [1]], [{ index: 3, term: 2 }, [5]]]
    )
    yield* Effect.yieldNow
    assert.deepStrictEqual(unsent, [])
  }))

it.effect("a disk read stops where the cached entries start", () =>
  Effect.gen(function*() {
    const { arrived, sender, tail, unsent } = yield* make({
      read: (from, to) => to > 2 ? broken : Effect.succeed(entriesFrom(from, to))
    })
    tail.append(entriesFrom(3, 4))
    sender.send(all(4))
    yield* Effect.yieldNow
    assert.deepStrictEqual([arrived, unsent], [["1 to 2"], [3]])
  }))

it.effect("a message held for its write is sent once, and a later message for that write is not held", () =>
  Effect.gen(function*() {
    const { arrived, sender, tail } = yield* make({})
    tail.append(entriesFrom(1, 2))
    sender.send({ ...all(2), after: 3 })
    for (const write of [2, 3, 4]) sender.release(write)
    assert.deepStrictEqual(arrived, ["1 to 2"])
    sender.send({ ...all(1), after: 4 })
    assert.deepStrictEqual(arrived, ["1 to 2", "1 to 1"])
  }))

describe("snapshot chunks", () => {
  const snapshot = { ...Log.noSnapshot(), index: 3, term: 1, size: 40 }
  const part = (offset: number) => send(chunk("n1", 1, snapshot, offset, 10))

  it.effect("are reported as unsent from the first unreadable chunk, and sent on the retry", () =>
    Effect.gen(function*() {
      let isBroken = true
      const { arrived, sender, unsent } = yield* make({
        readSnapshot: (_, offset) =>
          Effect.andThen(Effect.sleep(1), isBroken && offset === 10 ? broken : Effect.succeed(new Uint8Array(10)))
      })
      for (const offset of [0, 10, 20]) sender.send(part(offset))
      yield* TestClock.adjust(10)
      assert.deepStrictEqual([arrived, unsent], [["chunk 0"], [10]])

      isBroken = false
      for (const offset of [10, 20, 30]) sender.send(part(offset))
      yield* TestClock.adjust(10)
      assert.deepStrictEqual([arrived, unsent], [["chunk 0", "chunk 10", "chunk 20", "chunk 30"], [10]])
    }))

  it.effect("are sent before a later probe for the member's progress", () =>
    Effect.gen(function*() {
      const { arrived, sender } = yield* make({
        readSnapshot: () => Effect.andThen(Effect.sleep(1), Effect.succeed(new Uint8Array(10)))
      })
      sender.send(part(0))
      sender.send(send(chunk("n1", 1, snapshot, 10, 0)))
      yield* TestClock.adjust(10)
      assert.deepStrictEqual(arrived, ["chunk 0", "chunk 10"])
    }))
})
