import { assert, it } from "@effect/vitest"
import { SnapshotDeadline } from "../../../../src/internal/checks/divergence/snapshotDeadline.ts"

const assertEndsAt = (deadline: SnapshotDeadline, time: number) =>
  assert.deepStrictEqual([deadline.hasPassed(time - 1), deadline.hasPassed(time)], [false, true])

it.each([[0, 3000], [1000, 13_000]])("with a hash of %i ms, a snapshot waits once, for %i ms", (hashMillis, end) => {
  const deadline = new SnapshotDeadline()
  assert.deepStrictEqual([deadline.start(5, hashMillis, 0), deadline.start(5, hashMillis, 60_000)], [true, false])
  assertEndsAt(deadline, end)
})

it("newer snapshots do not prolong the wait", () => {
  const deadline = new SnapshotDeadline()
  for (const index of [0, 1, 2]) deadline.start(5 + index, 0, 2000 * index)
  assertEndsAt(deadline, 3000)
})

it("a snapshot gets its own wait after a confirmation, or long after the previous one", () => {
  const deadline = new SnapshotDeadline()
  deadline.start(5, 0, 0)
  deadline.clear()
  deadline.start(6, 0, 2000)
  assertEndsAt(deadline, 5000)
  deadline.start(7, 0, 60_000)
  assertEndsAt(deadline, 63_000)
})
