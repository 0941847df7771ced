/** Callers that wait for answers. */
import { assert, it } from "@effect/vitest"
import { type Waiting, WaitQueue } from "../src/internal/primitives/waitQueue.ts"

it("a caller who gives up twice has left once", () => {
  const line = new WaitQueue<Waiting>()
  const callers: ReadonlyArray<Waiting> = [{ answer: {} }, { answer: {} }]
  for (const caller of callers) line.add(caller)
  line.giveUp(callers[0]!)
  line.giveUp(callers[0]!)
  assert.deepStrictEqual([line.count, line.all], [1, [callers[1]]])
})

it("those that have their answers take no memory behind one who waits", () => {
  const line = new WaitQueue<Waiting>()
  const first = { answer: {}, expiresAt: 5 }
  line.add(first)
  const others = Array.from({ length: 1000 }, (): Waiting => ({ answer: {}, expiresAt: 6 }))
  for (const caller of others) {
    line.add(caller)
    line.giveUp(caller)
  }
  // The line gives more time to all that it still has.
  line.postpone(10)
  assert.isBelow(others.filter(({ expiresAt }) => expiresAt === 16).length, 100)
  assert.deepStrictEqual([line.expiry, line.late(20)], [15, [first]])
})
