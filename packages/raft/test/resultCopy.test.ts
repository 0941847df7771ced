import { assert, it } from "@effect/vitest"
import { Equal, Hash, Schema } from "effect"
import { copyOf, wasMutated } from "../src/internal/service/determinism/resultCopy.ts"

class User extends Schema.Class<User>("User")({
  id: Schema.Int,
  name: Schema.mutableKey(Schema.optionalKey(Schema.String)),
  seen: Schema.Date
}) {
  [Equal.symbol](other: Equal.Equal) {
    return other instanceof User && other.id === this.id
  }
  [Hash.symbol]() {
    return this.id
  }
}

it("detects a mutation that a custom equality ignores", () => {
  const mutations: ReadonlyArray<(user: User) => unknown> = [
    (user) => user.name = "new",
    (user) => delete user.name,
    (user) => user.seen.setTime(1)
  ]
  const wrappers: ReadonlyArray<(user: User) => unknown> = [
    (user) => user,
    (user) => [{ user }],
    (user) => new Set([user]),
    (user) => new Map([[user, 1]])
  ]
  for (const wrap of wrappers) {
    for (const mutate of [undefined, ...mutations]) {
      const user = new User({ id: 1, name: "old", seen: new Date(0) })
      const value = wrap(user)
      const copy = copyOf(value)
      mutate?.(user)
      assert.strictEqual(wasMutated(value, copy), mutate !== undefined)
    }
  }
})

it("copies a cyclic result without unrolling the cycle", () => {
  const root = { children: new Array<object>() }
  for (let id = 0; id < 5; id++) root.children.push({ id, parent: root })
  const copy = Object(copyOf(root))
  assert.isTrue(copy !== root && copy.children.length === 5)
  for (const child of copy.children) assert.isTrue(child.parent === copy)
})

it("copies a class instance without parsing its fields again", () => {
  let parses = 0
  const item = Schema.declare((value): value is unknown => ++parses > 0 && value !== undefined)
  class Box extends Schema.Class<Box>("Box")({ item }) {}
  class Crate extends Box {}
  assert.instanceOf(copyOf(new Crate({ item: 1 })), Crate)
  const box = new Box({ item: [1] })
  parses = 0
  const copy = copyOf(box)
  assert.strictEqual(parses, 0)
  assert.strictEqual(Object.getPrototypeOf(copy), Box.prototype)
  assert.deepStrictEqual(copy, box)
  assert.notStrictEqual(Object(copy).item, box.item)
})
