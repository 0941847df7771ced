import { assert, describe, it } from "@effect/vitest"
import { DiskStall } from "../../../src/internal/driver/diskStall.ts"

/** A disk, and a stall detector with a one-second limit. */
const watched = () => {
  const disk: { since: number | undefined } = { since: undefined }
  return { disk, stall: new DiskStall({ busySince: () => disk.since }, 1000) }
}

describe("a disk", () => {
  it("is healthy while it is idle or fast", () => {
    const { disk, stall } = watched()

    assert.deepStrictEqual([stall.isStalled(5000), stall.deadline], [false, Number.POSITIVE_INFINITY])
    disk.since = 5000
    assert.deepStrictEqual([stall.isStalled(5999), stall.deadline], [false, 6000])
  })

  it("is suspected when it takes too long, and then declared stalled", () => {
    const { disk, stall } = watched()
    disk.since = 5000

    assert.deepStrictEqual([stall.isStalled(6000), stall.deadline], [false, 6100])
    assert.deepStrictEqual([stall.isStalled(6099), stall.isStalled(6100)], [false, true])
  })

  it("is not declared stalled if the whole process was suspended", () => {
    const { disk, stall } = watched()
    disk.since = 5000

    assert.isFalse(stall.isStalled(9000))
    disk.since = undefined
    assert.deepStrictEqual([stall.isStalled(9001), stall.deadline], [false, Number.POSITIVE_INFINITY])
    disk.since = 9002
    assert.deepStrictEqual([stall.isStalled(9150), stall.deadline], [false, 10_002])
    assert.deepStrictEqual([stall.isStalled(10_002), stall.deadline], [false, 10_102])
  })
})
