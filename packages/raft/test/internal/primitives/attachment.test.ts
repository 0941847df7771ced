import { assert, describe, it } from "@effect/vitest"
import * as Attachment from "../../../src/internal/primitives/attachment.ts"

describe("a value attached to an object", () => {
  const age = Attachment.make<number>("Age")
  const name = Attachment.make<string>("Name")

  it("is found only on that object, and is not one of its keys", () => {
    const object = name.attach(age.attach({ age: "mine" }, 7), "n1")
    assert.deepStrictEqual([age.find(object), name.find(object), age.find({ age: 7 })], [7, "n1", undefined])
    assert.deepStrictEqual(Object.keys(object), ["age"])
  })

  it("is preserved by object spread and inherited by subclasses", () => {
    assert.strictEqual(age.find({ ...age.attach({}, 7) }), 7)
    class Base {}
    age.attach(Base, 8)
    class Extended extends Base {}
    assert.strictEqual(age.find(Extended), 8)
  })
})

describe("another copy of the package", async () => {
  const path = "../../../src/internal/primitives/attachment.ts?copy"
  const other: typeof Attachment = await import(path)

  it("finds a shared value", () => {
    assert.strictEqual(other.shared("Size").find(Attachment.shared("Size").attach({}, 7)), 7)
  })

  it("reports the two copies for any other value", () => {
    assert.throws(() => other.make("Age").find(Attachment.make("Age").attach({}, 7)), "two copies of effect-raft")
  })
})
