import { assert, it } from "@effect/vitest"
import { inserted, removed, spliced } from "../../../src/internal/sortedMap/arrayEdits.ts"

it("edits a copy as `toSpliced` does, in every range", () => {
  const elements = ["a", undefined, -0, 1.5, {}]
  for (let length = 0; length <= elements.length; length++) {
    const array = Object.freeze(elements.slice(0, length))
    for (let at = 0; at <= length; at++) {
      assert.deepStrictEqual(inserted(array, at, "new"), array.toSpliced(at, 0, "new"))
      for (let count = 0; at + count <= length; count++) {
        assert.deepStrictEqual(removed(array, at, count), array.toSpliced(at, count))
        assert.deepStrictEqual(spliced(array, at, count, [7, undefined]), array.toSpliced(at, count, 7, undefined))
      }
    }
  }
})
