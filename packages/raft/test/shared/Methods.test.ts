import { assert, describe, it } from "@effect/vitest"
import * as Methods from "effect-raft/shared/Methods"
import { runInNewContext } from "node:vm"

class Base {
  #count = 0
  add() {
    return ++this.#count
  }
  get count() {
    return this.#count
  }
}

describe("Methods.bind", () => {
  it("keeps inherited methods working in a copy", () => {
    class Derived extends Base {
      override add() {
        return 10 * super.add()
      }
    }
    const { add } = Object.assign({}, Methods.bind(new Derived()))
    assert.deepStrictEqual([add(), add()], [10, 20])
  })

  it("reads getters and fields only on access", () => {
    const original = Object.assign(new Base(), { label: "old" })
    Object.defineProperty(original, "closed", { get: () => assert.fail("the getter has run") })
    const bound = Methods.bind(original)
    original.add()
    original.label = "new"
    assert.deepStrictEqual([bound.count, bound.label], [1, "new"])
  })

  it("calls a method that has been replaced since, as by a spy", () => {
    const original = new Base()
    const { add } = Methods.bind(original)
    original.add = () => -1
    assert.strictEqual(add(), -1)
  })

  it("keeps the function that a getter has returned", () => {
    const { next } = Methods.bind({
      get next() {
        let count = 0
        return () => ++count
      }
    })
    assert.deepStrictEqual([next(), next()], [1, 2])
  })

  it("keeps what is attached to the object and its functions", () => {
    const key = Symbol()
    const bound = Methods.bind({ [key]: 1, open: Object.assign(() => {}, { [key]: 2 }) })
    assert.deepStrictEqual([bound[key], bound.open[key]], [1, 2])
  })

  it("omits the members of every object, also in another realm", () => {
    assert.deepStrictEqual(Object.keys(Methods.bind(runInNewContext("new class { add() {} }"))), ["add"])
  })
})
