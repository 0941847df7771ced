import { assert, it } from "@effect/vitest"
import type { Archived } from "../../../src/internal/archive/archiveNames.ts"
import { bytesOf, type Limits, reachOf, select } from "../../../src/internal/archive/retentionPolicy.ts"

const fileOf = (index: number, last: number, bytes: number): Archived => {
  const kind = index === last ? "base" : "entries"
  return { kind, index, last, bytes, term: 1, addedAt: index + 1, takenAt: 0 }
}

/** Takes a snapshot of 100 bytes every hour, after one entry. Returns the archive's reach in hours, and its size. */
const simulate = (limits: Partial<Limits>, entryBytes = 1) => {
  let files: ReadonlyArray<Archived> = []
  return Array.from({ length: 200 }, (_, hour) => {
    const now = hour + 1
    const added = [...hour > 0 ? [fileOf(hour, hour, 100)] : [], fileOf(hour, now, entryBytes)]
    files = select([...files, ...added], { window: 24, room: Infinity, now, current: now, ...limits })
    return { hours: now - (reachOf(files).start?.index ?? now), bytes: bytesOf(files) }
  }).slice(24)
}

it.each([undefined, 350])("the reach stays between one and about two windows, with a budget of %s", (maxBytes) => {
  for (const { bytes, hours } of simulate({ maxBytes })) {
    assert.isAtLeast(hours, 24)
    assert.isAtMost(hours, 50)
    assert.isAtMost(bytes, maxBytes ?? 450)
  }
})

it("the budget shortens the reach, but keeps the previous snapshot", () => {
  for (const { bytes, hours } of simulate({ maxBytes: 1000 }, 100)) assert.isTrue(bytes <= 1000 && hours >= 1)
  for (const { hours } of simulate({ maxBytes: 0 })) assert.strictEqual(hours, 1)
})

it("a lack of room or a window of 0 keeps nothing", () => {
  for (const { bytes } of [...simulate({ room: 100 }), ...simulate({ window: 0 })]) assert.strictEqual(bytes, 0)
})

it.each([2, 3, 4, 5, 6])("the first base after a barrier at %s is not thinned", (index) => {
  const files = [1, 2, 3, 4, 5, 6, 7].flatMap((at) => [fileOf(at, at, 100), fileOf(at, at + 1, 1)])
  const kept = select(files, { window: 24, room: Infinity, now: 8, current: 8, barrier: () => index })
  assert.deepInclude(kept, fileOf(index, index, 100))
  assert.strictEqual(bytesOf(kept), 407)
})

it("the first base after a gap is not thinned", () => {
  const files = [1, 3, 4, 9, 20].map((at) => fileOf(at, at, 100)).toSpliced(2, 0, fileOf(3, 20, 1))
  assert.deepInclude(select(files, { window: 24, room: Infinity, now: 21, current: 21 }), fileOf(3, 3, 100))
})

it("the previous snapshot does not expire while the current one is archived too", () => {
  const files = [fileOf(1, 1, 100), fileOf(1, 2, 1), fileOf(2, 2, 100)]
  assert.deepStrictEqual(select(files, { window: 1, room: Infinity, now: 100, current: 2 }), files)
})

it("entries that span a base are kept for that base", () => {
  const files = [fileOf(0, 9, 1), fileOf(5, 5, 100)]
  assert.deepStrictEqual(select(files, { window: 1, room: Infinity, now: 100, current: 9 }), files)
})
