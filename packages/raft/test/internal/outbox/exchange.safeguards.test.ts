/** The rules of a queue's state, one at a time. */
import { assert, it } from "@effect/vitest"
import { reportOf } from "../../../src/internal/outbox/acquittal.ts"
import { guard } from "../../../src/internal/outbox/guard.ts"
import { add, cancel, cancelAll, cancelGroup, get, retry, type Stored } from "../../../src/internal/outbox/queue.ts"
import { toDates } from "../../../src/internal/outbox/times.ts"
import { failed, HandQueue, succeeded } from "./HandQueue.ts"

/** A name's first letter is its group. */
const queueOf = (...names: Array<string>) => {
  const queue = new HandQueue()
  for (const name of names) queue.write(1, (jobs) => add(jobs, name, name.charAt(0), 0))
  return queue
}

const itemsOf = ({ stored }: HandQueue) => Array.from(stored.rows, ([, { item }]) => item)

it("an earlier worker gets no run and releases none, but its report counts", () => {
  const queue = queueOf("a1", "a2", "b1")
  const [a1] = queue.exchange(1, { token: 2 })
  assert.deepStrictEqual(queue.exchange(1, { token: 1, isLast: true, reports: [succeeded(a1!)] }), [])
  assert.deepStrictEqual([queue.stored.token, queue.stored.round, itemsOf(queue)], [2, 1, ["a2", "b1"]])
  assert.deepStrictEqual([2, 3].map((id) => get(queue.stored, id)?.status), ["ready", "running"])
})

it("a repeated failure counts once", () => {
  const queue = queueOf("a1")
  const reports = queue.exchange(1).map(failed(100))
  for (const now of [1, 2]) queue.exchange(now, { reports })
  assert.deepStrictEqual([get(queue.stored, 1)?.failures, queue.outcomes.length, queue.wait(2)], [1, 1, 99])
})

it("the claims of earlier exchanges count against the concurrency", () => {
  const queue = queueOf("a1", "b1", "c1")
  queue.write(1, (jobs) => jobs)
  assert.deepStrictEqual([2, 2, 1].map((concurrency) => queue.claim(1, { concurrency }).length), [2, 2, 2])
  queue.write(1, (jobs) => cancel(jobs, 1))
  assert.deepStrictEqual(queue.exchange(1, { concurrency: 2 }).map(({ isCancelled }) => isCancelled), [true, false])
})

it("a takeover counts a crash, and a shutdown does not", () => {
  const queue = queueOf("a1")
  queue.exchange(1)
  assert.deepStrictEqual(queue.exchange(1, { isLast: true, concurrency: 0 }), [])
  assert.deepStrictEqual([2, 3].map((token) => queue.exchange(1, { token })[0]?.crashes), [0, 1])
})

it("a takeover removes a cancelled run, and starts the next item of its group", () => {
  const queue = queueOf("a1", "a2")
  queue.exchange(1)
  queue.write(1, (jobs) => cancel(jobs, 1))
  assert.deepStrictEqual([queue.claim(1, { token: 2 }), itemsOf(queue)], [["a2"], ["a2"]])
})

it("a cancelled run is not retried, and has no outcome", () => {
  const queue = queueOf("a1")
  const reports = queue.exchange(1).map(failed(0))
  queue.write(1, (jobs) => cancel(jobs, 1))
  assert.deepStrictEqual([queue.claim(1, { reports }), itemsOf(queue), queue.outcomes], [[], [], []])
})

it("a rejected run becomes a dead letter without an outcome", () => {
  const queue = queueOf("a1", "a2")
  queue.exchange(1)
  assert.deepStrictEqual(queue.claim(1, { reports: [{ _tag: "Rejected", id: 1, round: 1, cause: "large" }] }), ["a2"])
  assert.include(get(queue.stored, 1), { status: "dead", cause: "large", failures: 1 })
  assert.isEmpty(queue.outcomes)
})

it("suspects take turns beside other items, and one that is released need not wait for its own turn", () => {
  const queue = queueOf("a1", "b1")
  for (const token of [1, 2]) queue.exchange(1, { token })
  queue.write(1, (jobs) => add(jobs, "c1", null, 0))
  assert.deepStrictEqual(queue.claim(1, { token: 3 }), ["a1", "c1"])
  assert.deepStrictEqual([queue.claim(1000, { token: 3 }), queue.wait(1000)], [["a1", "c1"], 1])
  assert.deepStrictEqual(queue.claim(1001, { token: 3 }), ["a1", "c1", "b1"])
  queue.exchange(1001, { token: 3, isLast: true, concurrency: 0 })
  assert.strictEqual(get(queue.stored, 2)?.dueAt, 1001)
})

it("a run learns for how long its item has failed, even if the date steps back", () => {
  const queue = Object.assign(queueOf("a1"), { hasLevel6: false })
  let runs = queue.exchange(1)
  for (const now of [10, 30, 20]) runs = queue.exchange(now, { reports: runs.map(failed(0)) })
  assert.deepInclude(queue.exchange(25)[0], { failures: 3, failingFor: 25 })
})

it("the wait is whole and never negative, and an item behind another keeps its `at`", () => {
  const queue = queueOf("a1")
  queue.write(1, (jobs) => add(jobs, "a2", "a", 10.5))
  assert.strictEqual(queue.wait(5), 0)
  const reports = queue.exchange(5).map(succeeded)
  assert.isNull(queue.wait(5))
  assert.deepStrictEqual([queue.claim(5, { reports }), queue.wait(5)], [[], 6])
})

it("cancelling a waiting item or a dead letter starts no second head", () => {
  const queue = queueOf("a1", "a2", "a3", "a4")
  queue.exchange(1, { reports: queue.exchange(1).map(failed(null)) })
  queue.write(1, (jobs) => cancel(cancel(jobs, 1), 3))
  assert.deepStrictEqual([queue.claim(1), itemsOf(queue)], [["a2"], ["a2", "a4"]])
})

it.each([
  ["a group", (jobs: Stored) => cancelGroup(jobs, "a"), ["a2", "b1"], [true, false]],
  ["everything", cancelAll, ["a2", "b1"], [true, true]]
])("cancelling %s removes dead letters, and keeps the runs until they end", (_, change, items, cancelled) => {
  const queue = queueOf("a1", "a2", "a3")
  queue.exchange(1, { reports: queue.exchange(1).map(failed(null)) })
  queue.write(1, (jobs) => add(jobs, "b1", "b", 0))
  queue.exchange(1)
  queue.write(1, change)
  assert.deepStrictEqual([itemsOf(queue), queue.exchange(1).map(({ isCancelled }) => isCancelled)], [items, cancelled])
})

it("`retry` gives only a dead letter new attempts, and it waits for its group's run", () => {
  const queue = queueOf("a1", "a2")
  const runs = queue.exchange(1, { reports: queue.exchange(1).map(failed(null)) })
  queue.write(1, (jobs) => retry(retry(jobs, 2), 1))
  assert.deepStrictEqual(queue.exchange(1), runs)
  assert.deepInclude(queue.exchange(1, { reports: runs.map(succeeded) })[0], { id: 1, failures: 0, failingFor: 0 })
})

it.each([{ token: 0 }, { round: 0 }, { lastId: 1 }])("a handler cannot return a queue with %o", (older) => {
  const queue = queueOf("a1", "a2")
  queue.exchange(1)
  assert.throws(() => guard.after("jobs", queue.stored, { ...queue.stored, ...older }), "older or different")
})

it("a conversion to dates moves every time", () => {
  const queue = queueOf("a1", "a2")
  queue.exchange(5, { reports: queue.exchange(1).map(failed(10)) })
  const { now, rows } = toDates(queue.stored, (time) => time + 100)
  assert.deepStrictEqual(
    [now, ...Array.from(rows, ([, row]) => [row.dueAt, row.failedAt])],
    [105, [115, 105], [101, null]]
  )
})

it("the newest head of a jammed queue goes first only from feature level 6", () => {
  const claimedWith = (hasLevel6: boolean) => {
    const queue = Object.assign(new HandQueue(), { hasLevel6 })
    for (const [at, item] of ["first", "second", "newest"].entries()) {
      queue.write(at + 1, (jobs) => add(jobs, item, null, 0))
    }
    return queue.claim(100_000, { concurrency: 2 })
  }
  assert.deepStrictEqual([claimedWith(false), claimedWith(true)], [["first", "second"], ["first", "newest"]])
})

it("a survivor's report clears a crash only from feature level 6, and keeps the later worker's claim", () => {
  const rowWith = (hasLevel6: boolean) => {
    const queue = Object.assign(queueOf("a1"), { hasLevel6 })
    for (const token of [1, 2]) queue.exchange(1, { token })
    queue.exchange(1, { token: 1, reports: [reportOf(1)] })
    return get(queue.stored, 1)
  }
  assert.deepInclude(rowWith(false), { status: "running", crashes: 1 })
  assert.deepInclude(rowWith(true), { status: "running", crashes: 0 })
})
