/** Automatic repair of a diverged state machine, from the snapshot of another member. */
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Exit, Fiber, Option } from "effect"
import * as Text from "effect-raft/shared/Text"
import * as StateMachine from "effect-raft/StateMachine"
import { TestClock } from "effect/testing"
import * as TestNodes from "../../../../../../test/fixtures/TestNodes.ts"

const { elapse, result, seeded, until } = TestNodes

/** Larger than one chunk of a fetched snapshot. */
const padding = " ".repeat(600_000)

/** Counters that add their node's `step` for each command. */
const start = Effect.fnUntraced(function*(options: TestNodes.Options = {}) {
  const steps: Record<string, number> = {}
  const sums: Record<string, number> = {}
  const controls: Record<string, StateMachine.RepairControl> = {}
  const rebuilds: Array<{ readonly id: string; readonly at: number }> = []
  /** Called within `apply`, after the sum has changed. */
  const onApply: Record<string, () => void> = {}
  const clock = yield* Clock.Clock
  const machine = (id: string): StateMachine.StateMachine["Service"] => {
    sums[id] = 0
    return {
      ...StateMachine.make({
        apply: () => {
          sums[id]! += steps[id] ?? 1
          onApply[id]?.()
          return sums[id]
        },
        read: () => sums[id],
        snapshot: () => Text.encode(`${padding}${sums[id]}`),
        restore: (bytes) => void (sums[id] = Number(Text.decode(bytes))),
        keep: () => {
          const sum = sums[id]
          return { form: "sum", bytes: () => [Text.encode(`${sum}`)] }
        }
      }),
      repair: {
        discard: Effect.void,
        attach: (control) => void (controls[id] = control),
        onRebuilt: () => void rebuilds.push({ id, at: clock.currentTimeMillisUnsafe() })
      }
    }
  }
  const nodes = yield* TestNodes.make({ ...options, machine })
  const leader = yield* nodes.awaitLeader
  const follower = nodes.running().find(({ id }) => id !== leader.id)!.id
  const add = Effect.flatMap(nodes.awaitLeader, ({ raft }) => result(raft.propose("add")))
  const alarms = Effect.map(
    Effect.suspend(() => Effect.forEach(nodes.running(), ({ raft }) => raft.status)),
    (all) => all.flatMap(({ alarms }) => alarms.map(({ about }) => about))
  )
  const rebuilt = until(Effect.sync(() => Option.fromNullishOr(rebuilds[0])))
  return { nodes, leader: leader.id, follower, steps, sums, controls, onApply, rebuilds, add, alarms, rebuilt }
})

it.effect.each(["leader", "follower"] as const)(
  "a diverged %s rebuilds its state, and the alarm is cleared after the next comparison",
  (role) =>
    seeded(Effect.gen(function*() {
      const cluster = yield* start()
      const { add, alarms, nodes, rebuilt, sums } = cluster
      const id = cluster[role]
      sums[id] = 100
      yield* add
      assert.strictEqual((yield* rebuilt).id, id)
      // A leader transfers leadership, which adds the entry for the next comparison.
      if (role === "follower") assert.include(yield* alarms, id)
      yield* add
      yield* TestClock.adjust(3000)
      assert.deepStrictEqual(sums, { n1: 2, n2: 2, n3: 2 })
      assert.deepStrictEqual(yield* alarms, [])
      assert.deepStrictEqual(yield* elapse(nodes.get(id).raft.read(undefined), 1000), Exit.succeed(2))
    }))
)

it.effect("a snapshot that was taken after the divergence is replaced", () =>
  seeded(Effect.gen(function*() {
    const { add, follower, nodes, rebuilds, rebuilt, sums } = yield* start()
    yield* add
    yield* TestClock.adjust(3000)
    sums[follower] = 100
    yield* result(nodes.get(follower).raft.snapshot)
    yield* add
    yield* rebuilt
    yield* add
    yield* TestClock.adjust(3000)
    yield* nodes.stop(follower)
    yield* nodes.start(follower)
    yield* TestClock.adjust(3000)
    assert.deepStrictEqual([sums[follower], rebuilds.length], [3, 1])
  })))

it.effect("a rebuild can pass entries that the engine has not dispatched, and snapshots that were due", () =>
  seeded(Effect.gen(function*() {
    const config = { maxEntriesApplying: 4, snapshotEntries: 8, entriesKept: 1000 }
    let isCut = false
    const { add, controls, follower, nodes, rebuilt, sums } = yield* start({
      config,
      transport: (_id, _disk, transport) => ({
        join: (...args) =>
          Effect.map(transport.join(...args), (connection) => ({
            ...connection,
            notes: { ...connection.notes!, send: (to, note) => !isCut && connection.notes!.send(to, note) }
          }))
      })
    })
    yield* add
    isCut = true
    controls[follower]!.rebuild("the test requests it")
    for (let n = 0; n < 40; n++) yield* add
    assert.include(String(yield* elapse(nodes.get(follower).raft.read(undefined), 1000)), "state is damaged")
    isCut = false
    yield* rebuilt
    yield* add
    yield* TestClock.adjust(3000)
    assert.deepStrictEqual(sums, { n1: 42, n2: 42, n3: 42 })
    yield* nodes.stop(follower)
    yield* nodes.start(follower)
    yield* TestClock.adjust(3000)
    assert.strictEqual(sums[follower], 42)
  })))

it.effect("a state that keeps diverging is rebuilt with exponential backoff", () =>
  seeded(Effect.gen(function*() {
    const { add, alarms, follower, rebuilds, steps } = yield* start()
    steps[follower] = 2
    for (let second = 0; second < 80; second++) yield* Effect.andThen(add, TestClock.adjust(500))
    assert.includeMembers([4, 5, 6], [rebuilds.length])
    assert.isAtLeast(rebuilds.at(-1)!.at - rebuilds.at(-2)!.at, 4000)
    assert.include(yield* alarms, follower)
  })))

it.effect("awaitAgreement succeeds with true for the majority, and with false for a diverged member", () =>
  seeded(Effect.gen(function*() {
    const { add, controls, follower, nodes, sums } = yield* start()
    for (let n = 0; n < 10; n++) yield* Effect.andThen(add, TestClock.adjust(1000))
    // The next periodic comparison is a second after this one.
    yield* Effect.andThen(add, TestClock.adjust(150))
    sums[follower] = 100
    yield* Effect.andThen(add, TestClock.adjust(150))
    assert.strictEqual(sums[follower], 101)
    const ids = nodes.running().map(({ id }) => id)
    const all = Effect.forEach(ids, (id) => controls[id]!.awaitAgreement, { concurrency: "unbounded" })
    assert.deepStrictEqual(yield* elapse(all, 300), Exit.succeed(ids.map((id) => id !== follower)))
  })))

it.effect("awaitAgreement covers the batch that is being applied", () =>
  seeded(Effect.gen(function*() {
    const { add, controls, follower, onApply, steps } = yield* start()
    yield* Effect.andThen(add, TestClock.adjust(3000))
    const results: Array<boolean> = []
    steps[follower] = 2
    onApply[follower] = () => Effect.runFork(Effect.map(controls[follower]!.awaitAgreement, (is) => results.push(is)))
    yield* Effect.andThen(add, TestClock.adjust(3000))
    assert.deepStrictEqual(results, [false])
  })))

it.effect("without a majority for one state, nothing is rebuilt or agreed, and the alarm stays", () =>
  seeded(Effect.gen(function*() {
    const { add, alarms, controls, leader, rebuilds, steps } = yield* start()
    Object.assign(steps, { n1: 1, n2: 2, n3: 3 })
    yield* add
    const waiting = yield* Effect.forkChild(controls[leader]!.awaitAgreement)
    yield* TestClock.adjust(10_000)
    assert.isUndefined(waiting.pollUnsafe())
    yield* Fiber.interrupt(waiting)
    assert.deepStrictEqual(rebuilds, [])
    assert.include(yield* alarms, "n1, n2, n3")
  })))
