/** Requests that come by one command are stored as if each had a command of its own. */
import { assert, it } from "@effect/vitest"
import { Result } from "effect"
import { Chance } from "../../raft/test/Chance.ts"
import { IndexSet } from "../src/internal/cluster/service/indexSet.ts"
import { initial, type MailboxesState } from "../src/internal/cluster/service/mailboxesState.ts"
import * as ReadHandlers from "../src/internal/cluster/service/readHandlers.ts"
import * as WriteHandlers from "../src/internal/cluster/service/writeHandlers.ts"
import * as Deduplication from "../src/internal/deduplication.ts"

const shards = ["default:1", "default:2"]

const idOf = (chance: Chance, turn: number) => String(turn + chance.between(0, 8))

/** Few ids, texts and keys, so that many requests are repeated, or take an id or a key that another one has. */
const requestOf = (chance: Chance, turn: number) => ({
  shard: chance.pick(shards),
  type: "User",
  entity: chance.pick(["ann", "bob"]),
  tag: "Get",
  id: idOf(chance, turn),
  text: chance.pick(["one", "other"]),
  key: chance.pick([null, null, "a", "b"]),
  deliverAt: chance.pick([0, 0, 5]),
  limit: chance.pick([null, 6])
})

const noteOf = (chance: Chance, turn: number) => ({
  id: `note ${chance.between(0, 1000)}`,
  request: idOf(chance, turn),
  text: "interrupt",
  reply: null
})

/** What runners get, in order. */
const lettersOf = (state: MailboxesState) => {
  const request = { shards, now: 9, limit: null, addresses: null, claimed: new IndexSet() }
  return ReadHandlers.unread(state, request).letters
}

it.each([1, 2, 3, 4, 5])("with the same answers, and in the same order (%i)", (seed) => {
  const chance = new Chance(seed)
  // Names of what was deleted are kept from the first runner on.
  let together: MailboxesState = Deduplication.refresh(initial, 0, 1000)
  let [apart, index, last, count] = [together, 0, 0, 0]
  for (let turn = 1; turn <= 60; turn++) {
    const requests = Array.from({ length: chance.between(1, 6) }, () => requestOf(chance, turn))
    const [next, answers] = WriteHandlers.saveAll(together, requests, ++index)
    together = next
    const expected = requests.map((request) => {
      const saved = WriteHandlers.save(apart, request, ++last)
      if (Result.isResult(saved)) return Result.merge(saved)
      apart = saved[0]
      return saved[1]
    })
    assert.deepStrictEqual(answers, expected)
    const note = noteOf(chance, turn)
    const [one, other] = [WriteHandlers.note(together, note, ++index), WriteHandlers.note(apart, note, ++last)]
    if (!Result.isResult(one)) together = one[0]
    if (!Result.isResult(other)) apart = other[0]
    if (chance.between(0, 4) === 0) {
      const address = { type: "User", entity: chance.pick(["ann", "bob"]) }
      together = WriteHandlers.clearAddress(together, address, turn)
      apart = WriteHandlers.clearAddress(apart, address, turn)
    }
    const letters = lettersOf(together)
    count += letters.length
    assert.deepStrictEqual(letters.map(({ text }) => text), lettersOf(apart).map(({ text }) => text))
    assert.strictEqual(new Set(letters.map(({ place }) => place)).size, letters.length, "each has a place of its own")
  }
  assert.isAbove(count, 100)
})
