/** Tests the queue of pending callers. */
import { assert, it } from "@effect/vitest"
import { type Waiting, WaitQueue } from "../../../src/internal/primitives/waitQueue.ts"

it("a caller that cancels twice is removed once", () => {
  const queue = new WaitQueue<Waiting>()
  const callers: ReadonlyArray<Waiting> = [{ answer: {} }, { answer: {} }]
  for (const caller of callers) queue.add(caller)
  queue.giveUp(callers[0]!)
  queue.giveUp(callers[0]!)
  assert.deepStrictEqual([queue.count, queue.all], [1, [callers[1]]])
})

it("settled callers are released even while an earlier caller is pending", () => {
  const queue = new WaitQueue<Waiting>()
  const first = { answer: {}, expiresAt: 5 }
  queue.add(first)
  const others = Array.from({ length: 1000 }, (): Waiting => ({ answer: {}, expiresAt: 6 }))
  for (const caller of others) {
    queue.add(caller)
    queue.giveUp(caller)
  }
  // `postpone` extends the deadline of every caller that the queue still holds.
  queue.postpone(10)
  assert.isBelow(others.filter(({ expiresAt }) => expiresAt === 16).length, 100)
  assert.deepStrictEqual([queue.expiry, queue.late(20)], [15, [first]])
})

it("restarted callers expire last, and the others keep their order", () => {
  for (let subset = 0; subset < 32; subset++) {
    const queue = new WaitQueue<Waiting>()
    const callers = Array.from({ length: 5 }, (_, id) => ({ id, answer: {}, expiresAt: id }))
    for (const caller of callers) queue.add(caller)
    const moved = callers.filter(({ id }) => (subset & 1 << id) !== 0)
    const kept = callers.filter((caller) => !moved.includes(caller))
    queue.restart(moved, 10)
    assert.deepStrictEqual([queue.count, queue.late(9), queue.late(10)], [5, kept, [...kept, ...moved]])
  }
})
