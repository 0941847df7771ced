/** Tests what a node says of its program and its disk. */
import { assert, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import * as ProcessInfo from "../src/internal/observability/status/processInfo.ts"
import { release } from "../src/internal/observability/status/version.ts"

it("the release that nodes tell is that of the package: write it into src/internal/observability/status/version.ts", () => {
  assert.strictEqual(release, JSON.parse(readFileSync(`${import.meta.dirname}/../package.json`, "utf8")).version)
})

it("a node asks its storage for the size once a second at most", () => {
  let [now, asked] = [0, 0]
  const report = ProcessInfo.make({ size: () => ++asked }, () => now)
  const told = [0, 999, 1000, 1999, 2500].map((at) => {
    now = at
    return report().dataBytes
  })
  assert.deepStrictEqual(told, [1, 1, 2, 2, 3])
})

it("a node tells no size that is none", () => {
  for (
    const size of [undefined, () => assert.fail("the disk does not answer"), () => Number.NaN, () => Infinity, () => -1]
  ) {
    assert.deepStrictEqual(ProcessInfo.make({ ...(size && { size }) }, () => 0)(), { release })
  }
  assert.deepStrictEqual(ProcessInfo.make({ size: () => 12.4 }, () => 0)(), { release, dataBytes: 12 })
})
