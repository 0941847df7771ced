import { assert, it } from "@effect/vitest"
import { Schema } from "effect"
import { copyOf } from "../src/internal/service/determinism/resultCopy.ts"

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
