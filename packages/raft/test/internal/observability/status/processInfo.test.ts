/** Tests the version and data size that a node reports. */
import { assert, it } from "@effect/vitest"
import * as ProcessInfo from "../../../../src/internal/observability/status/processInfo.ts"
import { release } from "../../../../src/internal/observability/status/version.ts"

it("a node reads the storage size at most once per second", () => {
  let [now, calls] = [0, 0]
  const report = ProcessInfo.make({ size: () => ++calls }, () => now)
  const sizes = [0, 999, 1000, 1999, 2500].map((at) => {
    now = at
    return report().dataBytes
  })
  assert.deepStrictEqual(sizes, [1, 1, 2, 2, 3])
})

it("a node omits a missing or invalid size", () => {
  for (
    const size of [
      undefined,
      () => assert.fail("the disk is not responding"),
      () => Number.NaN,
      () => Infinity,
      () => -1
    ]
  ) {
    assert.deepStrictEqual(ProcessInfo.make({ ...(size && { size }) }, () => 0)(), { release })
  }
  assert.deepStrictEqual(ProcessInfo.make({ size: () => 12.4 }, () => 0)(), { release, dataBytes: 12 })
})
