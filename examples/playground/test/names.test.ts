import { assert, describe, it } from "@effect/vitest"
import { shorten } from "../src/Names.ts"

describe("the display names", () => {
  it("are unchanged if they are short", () => {
    assert.deepStrictEqual(shorten(["n1", "n2", "node-beta"]), ["n1", "n2", "node-beta"])
  })

  it("show the part in which long names differ", () => {
    const pods = [0, 1, 2].map((i) => `orders-store-${i}.orders-store.production.svc`)
    assert.deepStrictEqual(shorten(pods), ["…store-0…", "…store-1…", "…store-2…"])
    assert.deepStrictEqual(shorten(["node-alphabet", "n2"]), ["node-alp…", "n2"])
  })

  it("fit and stay unique, wherever the difference is", () => {
    const long = "x".repeat(40)
    const lists = [
      [0, 1, 10, 11].map((i) => `store-${i}.example`),
      ["prod-eu-west-1-node-a", "prod-eu-west-2-node-b", "prod-us-east-1-node-a"],
      [`${long}1${long}a`, `${long}1${long}b`, `${long}2${long}b`],
      [long, `${long}x`, "x"],
      ["🐎".repeat(20), `${"🐎".repeat(20)}!`]
    ]
    for (const names of lists) {
      const short = shorten(names)
      assert.strictEqual(new Set(short).size, names.length, short.join())
      for (const name of short) assert.isTrue(name.length <= 9 && name.isWellFormed(), name)
    }
  })
})
