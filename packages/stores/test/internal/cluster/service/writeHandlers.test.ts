/** `SaveAll` is equivalent to a sequence of `Save` commands. */
import { assert, it } from "@effect/vitest"
import { Result } from "effect"
import { SeededRandom } from "../../../../../../test/fixtures/SeededRandom.ts"
import { IndexSet } from "../../../../src/internal/cluster/service/indexSet.ts"
import { initial, type MailboxesState } from "../../../../src/internal/cluster/service/mailboxesState.ts"
import * as ReadHandlers from "../../../../src/internal/cluster/service/readHandlers.ts"
import * as WriteHandlers from "../../../../src/internal/cluster/service/writeHandlers.ts"
import * as Deduplication from "../../../../src/internal/deduplication.ts"

const shards = ["default:1", "default:2"]

const idOf = (random: SeededRandom, round: number) => String(round + random.between(0, 8))

/** Uses few IDs, payloads and keys, so that many requests are duplicates or collide on an ID or key. */
const requestOf = (random: SeededRandom, round: number) => ({
  shard: random.pick(shards),
  type: "User",
  entity: random.pick(["ann", "bob"]),
  tag: "Get",
  id: idOf(random, round),
  text: random.pick(["one", "other"]),
  key: random.pick([null, null, "a", "b"]),
  deliverAt: random.pick([0, 0, 5]),
  limit: random.pick([null, 6])
})

const noteOf = (random: SeededRandom, round: number) => ({
  id: `note ${random.between(0, 1000)}`,
  request: idOf(random, round),
  text: "interrupt",
  reply: null
})

/** The messages that runners receive, in order. */
const messagesOf = (state: MailboxesState) => {
  const request = { shards, now: 9, limit: null, addresses: null, claimed: new IndexSet() }
  return ReadHandlers.unread(state, request).letters
}

it.each([1, 2, 3, 4, 5])("SaveAll gives the same results and delivery order as Save (%i)", (seed) => {
  const random = new SeededRandom(seed)
  // Deduplication IDs are recorded once the first runner has registered.
  let batched: MailboxesState = Deduplication.refresh(initial, 0, 1000)
  let [sequential, index, last, count] = [batched, 0, 0, 0]
  for (let round = 1; round <= 60; round++) {
    const requests = Array.from({ length: random.between(1, 6) }, () => requestOf(random, round))
    const [next, results] = WriteHandlers.saveAll(batched, requests, ++index)
    batched = next
    const expected = requests.map((request) => {
      const saved = WriteHandlers.save(sequential, request, ++last)
      if (Result.isResult(saved)) return Result.merge(saved)
      sequential = saved[0]
      return saved[1]
    })
    assert.deepStrictEqual(results, expected)
    const note = noteOf(random, round)
    const [one, other] = [WriteHandlers.note(batched, note, ++index), WriteHandlers.note(sequential, note, ++last)]
    if (!Result.isResult(one)) batched = one[0]
    if (!Result.isResult(other)) sequential = other[0]
    if (random.between(0, 4) === 0) {
      const address = { type: "User", entity: random.pick(["ann", "bob"]) }
      batched = WriteHandlers.clearAddress(batched, address, round)
      sequential = WriteHandlers.clearAddress(sequential, address, round)
    }
    const letters = messagesOf(batched)
    count += letters.length
    assert.deepStrictEqual(letters.map(({ text }) => text), messagesOf(sequential).map(({ text }) => text))
    assert.strictEqual(
      new Set(letters.map(({ place }) => place)).size,
      letters.length,
      "each message has a unique position"
    )
  }
  assert.isAbove(count, 100)
})
