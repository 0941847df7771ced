import { assert, describe, it } from "@effect/vitest"
import { Message } from "effect-raft/engine"
import { isWellFormed, last, memberships } from "effect-raft/Entries"
import type { Envelope } from "effect-raft/Transport"
import { randomEnvelope } from "../../../packages/transport/test/randomEnvelope.ts"
import { SeededRandom } from "../../../test/fixtures/SeededRandom.ts"
import * as EnvelopeCodec from "../src/EnvelopeCodec.ts"
import type { Body } from "../src/Message.ts"

const rounds = 2000

/** The envelope as the receiver gets it. */
const transmitted = (envelope: Envelope): Body => JSON.parse(JSON.stringify(EnvelopeCodec.encode(envelope)))

/** Normalizes byte arrays, whose concrete type does not matter. */
const plain = (envelope: Envelope | undefined) => ({
  message: envelope?.message,
  entries: envelope?.entries && { ...envelope.entries, bytes: Array.from(envelope.entries.bytes) }
})

const nasty = [null, true, -1, 0, 1.5, 2 ** 53, 1e308, "", "AA==", "x", "__proto__", [], {}, [null], { term: 1 }]

/** Applies one random mutation: removes or replaces a field, or changes a number by one. */
const corrupt = (random: SeededRandom, value: unknown): unknown => {
  if (typeof value !== "object" || value === null || random.between(0, 6) === 0) {
    return typeof value === "number" && random.happens() ? value + random.pick([-1, 1]) : random.pick(nasty)
  }
  const fields = Object.entries(value)
  if (fields.length === 0) return random.pick(nasty)
  const target = random.between(0, fields.length)
  const isGone = random.between(0, 4) === 0
  const changed = fields.flatMap(([name, field], index) => {
    if (index !== target) return [[name, field] as const]
    return isGone ? [] : [[name, corrupt(random, field)] as const]
  })
  return Array.isArray(value) ? changed.map(([, field]) => field) : Object.fromEntries(changed)
}

/** Asserts the invariants of every accepted message. */
const assertValid = ({ entries, message }: Envelope): void => {
  assert.isTrue(Number.isSafeInteger(message.term) && message.term >= 0 && message.from !== "")
  if (message._tag !== "AppendEntries") return assert.isUndefined(entries)
  assert.strictEqual(entries?.ends.length ?? 0, message.last - message.previous.index)
  if (entries === undefined) return assert.deepStrictEqual(message.runs, [])
  assert.isTrue(isWellFormed(entries) && entries.first === message.previous.index + 1 && last(entries) === message.last)
  assert.isTrue(message.runs.every(({ term }) => term <= message.term && term >= message.previous.term))
  assert.deepStrictEqual(message.memberships, memberships(entries))
}

describe("an envelope", () => {
  it("of any type round-trips", () => {
    const random = new SeededRandom(1)
    const tags = new Set<string>()
    for (let round = 0; round < rounds; round++) {
      const envelope = randomEnvelope(random)
      // Skips generated messages that the engine would also reject, such as one with a term before the first entry.
      if (!Message.isConsistent(envelope.message)) continue

      const decoded = EnvelopeCodec.decode(transmitted(envelope))

      assert.deepStrictEqual(plain(decoded), plain(envelope))
      tags.add(envelope.message._tag)
    }
    assert.isAtLeast(tags.size, 7)
  })

  it("that was corrupted is either rejected or still valid", () => {
    const random = new SeededRandom(2)
    let accepted = 0
    for (let round = 0; round < rounds; round++) {
      let body: unknown = transmitted(randomEnvelope(random))
      for (let count = random.between(1, 4); count > 0; count--) body = corrupt(random, body)

      const decoded = typeof body === "object" && body !== null ? EnvelopeCodec.decode({ ...body }) : undefined

      if (decoded === undefined) continue
      assertValid(decoded)
      accepted++
    }
    assert.isTrue(accepted > 0 && accepted < rounds)
  })

  it("whose entries do not match its message is rejected", () => {
    const none = { previous: { term: 1, index: 4 }, runs: [{ start: 5, term: 1 }], commit: 0, sequence: 0 }
    const message = { _tag: "AppendEntries", from: "n1", term: 1, last: 5, ...none }
    const one = { ends: [1], bytes: "AA==" }
    const body = (fields: object, entries: object | undefined = one) =>
      EnvelopeCodec.decode({ message: { ...message, ...fields }, ...entries && { entries } })

    assert.isDefined(body({}))
    assert.isUndefined(EnvelopeCodec.decode({ message }))
    assert.isUndefined(body({ last: 6 }))
    assert.isUndefined(body({ last: 4 }))
    assert.isUndefined(body({ runs: [] }))
    assert.isUndefined(body({ runs: [{ start: 5, term: 2 }] }))
    assert.isUndefined(body({ runs: [{ start: 4, term: 1 }] }))
    // Terms decrease along the log.
    assert.isDefined(body({ term: 3, previous: { term: 2, index: 4 }, runs: [{ start: 5, term: 2 }] }))
    assert.isUndefined(body({ term: 3, previous: { term: 2, index: 4 } }))
    assert.isUndefined(body({}, { ends: [2], bytes: "AA==" }))
    assert.isUndefined(body({}, { ends: [0], bytes: "" }))
    assert.isUndefined(body({}, { ends: [1], bytes: "A" }))
    // The entry is tagged as a membership, but does not contain one.
    assert.isUndefined(body({}, { ends: [1], bytes: "Ag==" }))
    assert.isUndefined(EnvelopeCodec.decode({
      message: { _tag: "VoteReply", from: "n1", term: 1, granted: true },
      entries: one
    }))
  })

  it("with an inconsistent vote or reply is rejected", () => {
    const vote = { _tag: "RequestVote", from: "n1", term: 3, isTransfer: false }
    const reply = { _tag: "AppendReply", from: "n1", term: 3, sequence: 1, accepted: false, match: 1, last: 9 }
    const isAccepted = (message: object) => EnvelopeCodec.decode({ message }) !== undefined

    assert.isTrue(isAccepted({ ...vote, last: { term: 3, index: 1 } }))
    assert.isFalse(isAccepted({ ...vote, last: { term: 4, index: 1 } }))
    assert.isTrue(isAccepted({ ...reply, runs: [{ start: 1, term: 1 }, { start: 9, term: 3 }] }))
    assert.isFalse(isAccepted({ ...reply, runs: [{ start: 1, term: 1 }, { start: 9, term: 4 }] }))
    assert.isFalse(isAccepted({ ...reply, runs: [{ start: 1, term: 1 }, { start: 9, term: 1 }] }))
    assert.isFalse(isAccepted({ ...reply, runs: [{ start: 1, term: 1 }, { start: 10, term: 3 }] }))
  })
})
