/** How long names are kept of what was done and can no longer be seen. */
import { assert, it } from "@effect/vitest"
import { HashSet } from "effect"
import { file } from "../src/internal/cluster/service/indexes.ts"
import { initial, type Request } from "../src/internal/cluster/service/mailboxesState.ts"
import * as Deduplication from "../src/internal/deduplication.ts"

const once = (name: string): Deduplication.Once => ({ name, millis: 100 })
const begin: { readonly spent?: Deduplication.Names } = {}

it("a name is known for as long as its command may be repeated, and not for ever", () => {
  const first = Deduplication.note(begin, once("first"), 1000)
  const second = Deduplication.note(first, once("second"), 1099)
  assert.isTrue(Deduplication.isRepeated(second, once("first")))
  const third = Deduplication.note(second, once("third"), 1198)
  assert.isTrue(Deduplication.isRepeated(third, once("second")), "99 ms later")
  const fourth = Deduplication.note(third, once("fourth"), 1298)
  assert.isFalse(Deduplication.isRepeated(fourth, once("second")), "199 ms later")
  assert.isTrue(Deduplication.isRepeated(fourth, once("third")))
  const { spent } = Deduplication.refresh(fourth, 1498)
  assert.strictEqual(spent && HashSet.size(spent.newer) + HashSet.size(spent.older), 0, "after a long silence")
})

it("members of earlier releases see no names before all have this one", () => {
  assert.strictEqual(Deduplication.refresh(begin, 1000), begin)
  assert.strictEqual(Deduplication.add(begin, "name"), begin)
  assert.strictEqual(Deduplication.note(begin, undefined, 1000), begin)
  assert.isFalse(Deduplication.isRepeated(begin, undefined))
})

it("a state without names has the index of earlier releases, and loses it with its first name", () => {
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
  const one = file(initial, "1", request)
  assert.deepStrictEqual(Array.from(one.waiting, ([key]) => key), [["default:1", 0, "1"]])
  const both = file(Deduplication.note(one, once("name"), 0), "2", { ...request, key: null, place: 2 })
  assert.deepStrictEqual(Array.from(both.waiting), [])
  assert.deepStrictEqual(Array.from(file(both, "1", undefined).keys), [])
})
