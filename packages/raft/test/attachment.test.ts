import { assert, describe, it } from "@effect/vitest"
import * as Attachment from "../src/internal/primitives/attachment.ts"

describe("a value that is attached to an object", () => {
  const age = Attachment.make<number>("Age")
  const name = Attachment.make<string>("Name")

  it("is found there alone, and not among its fields", () => {
    const object = name.attach(age.attach({ age: "mine" }, 7), "n1")
    assert.deepStrictEqual([age.find(object), name.find(object), age.find({ age: 7 })], [7, "n1", undefined])
    assert.deepStrictEqual(Object.keys(object), ["age"])
  })

  it("travels with copies of the object, and with classes that extend it", () => {
    assert.strictEqual(age.find({ ...age.attach({}, 7) }), 7)
    class Base {}
    age.attach(Base, 8)
    class Extended extends Base {}
    assert.strictEqual(age.find(Extended), 8)
  })
})
