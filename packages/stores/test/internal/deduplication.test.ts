/** The retention of deduplication IDs. */
import { assert, it } from "@effect/vitest"
import { HashSet } from "effect"
import { putRequest } from "../../src/internal/cluster/service/indexes.ts"
import { initial, type Request } from "../../src/internal/cluster/service/mailboxesState.ts"
import * as Deduplication from "../../src/internal/deduplication.ts"

const once = (name: string): Deduplication.Once => ({ name, millis: 100 })
const initialState: { readonly spent?: Deduplication.RecentIds } = {}

it("an ID is kept while its command may be retried, and then expires", () => {
  const first = Deduplication.record(initialState, once("first"), 1000)
  const second = Deduplication.record(first, once("second"), 1099)
  assert.isTrue(Deduplication.isDuplicate(second, once("first")))
  const third = Deduplication.record(second, once("third"), 1198)
  assert.isTrue(Deduplication.isDuplicate(third, once("second")), "99 ms later")
  const fourth = Deduplication.record(third, once("fourth"), 1298)
  assert.isFalse(Deduplication.isDuplicate(fourth, once("second")), "199 ms later")
  assert.isTrue(Deduplication.isDuplicate(fourth, once("third")))
  const { spent } = Deduplication.refresh(fourth, 1498)
  assert.strictEqual(spent && HashSet.size(spent.newer) + HashSet.size(spent.older), 0, "after a long idle period")
})

it("the state has no IDs until all members are upgraded", () => {
  assert.strictEqual(Deduplication.refresh(initialState, 1000), initialState)
  assert.strictEqual(Deduplication.add(initialState, "name"), initialState)
  assert.strictEqual(Deduplication.record(initialState, undefined, 1000), initialState)
  assert.isFalse(Deduplication.isDuplicate(initialState, undefined))
})

it("a state without IDs keeps the index for older versions, and drops it with the first ID", () => {
  const request: Request = {
    text: "{}",
    type: "User",
    entity: "ann",
    tag: "Get",
    shard: "default:1",
    key: "key",
    deliverAt: 0,
    place: 1,
    replies: [],
    notes: [],
    keepUntil: null
  }
  const one = putRequest(initial, "1", request)
  assert.deepStrictEqual(Array.from(one.waiting, ([key]) => key), [["default:1", 0, "1"]])
  const both = putRequest(Deduplication.record(one, once("name"), 0), "2", { ...request, key: null, place: 2 })
  assert.deepStrictEqual(Array.from(both.waiting), [])
  assert.deepStrictEqual(Array.from(putRequest(both, "1", undefined).keys), [])
})
