/** Tests that a watch detects changes that `Equal.equals` misses. */
import { assert, it } from "@effect/vitest"
import { Equal, Hash, HashMap, HashSet, Option, Result, Schema } from "effect"
import { isSameResult } from "../../../../src/internal/service/watch/sameResult.ts"

class User extends Schema.Class<User>("User")({ id: Schema.Int, name: Schema.String }) {
  [Equal.symbol](other: unknown) {
    return other instanceof User && other.id === this.id
  }
  // All hashes collide, so the iteration order depends on the insertion order.
  [Hash.symbol]() {
    return 0
  }
}

const users = (name: string) => [new User({ id: 1, name: "ann" }), new User({ id: 2, name })]

it.each<readonly [string, (all: ReadonlyArray<User>) => unknown]>([
  ["a member of a HashSet", (all) => HashSet.fromIterable(all)],
  ["a key of a HashMap", (all) => HashMap.fromIterable(all.map((user) => [user, 0] as const))],
  ["a value of a HashMap", (all) => HashMap.fromIterable(all.map((user) => [user.id, [user]] as const))],
  ["a record without a prototype", (all) => Object.setPrototypeOf({ user: all.find(({ id }) => id === 2) }, null)],
  ["URLSearchParams", (all) => new URLSearchParams({ names: all.map(({ name }) => name).toSorted().join() })]
])("a change in %s is detected, and the insertion order is ignored", (_, make) => {
  assert.isFalse(isSameResult({ all: make(users("bob")) }, { all: make(users("eve")) }))
  assert.isTrue(isSameResult({ all: make(users("bob")) }, { all: make(users("bob").toReversed()) }))
})

it("arrays, structs, options and results are compared without hashing their content", () => {
  const unhashable = { [Hash.symbol]: () => assert.fail("hashed"), [Equal.symbol]: () => false }
  const resultOf = (...rest: ReadonlyArray<unknown>) => Result.succeed([Option.some({ unhashable }), ...rest])
  assert.isTrue(isSameResult(resultOf(), resultOf()))
  assert.isFalse(isSameResult(resultOf(), resultOf(undefined)))
  assert.isFalse(isSameResult(resultOf(Result.succeed(1)), resultOf(Result.fail(1))))
  assert.isFalse(isSameResult(resultOf([]), resultOf({})))
})
