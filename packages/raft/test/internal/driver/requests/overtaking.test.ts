import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { Replicated } from "effect-raft"
import { TestClock } from "effect/testing"
import { damagedError } from "../../../../src/internal/checks/divergence/divergenceAdvice.ts"
import { type Options, Overtaking } from "../../../../src/internal/driver/requests/overtaking.ts"
import { OvertakingQuery } from "../../../../src/shared/SlowWork.ts"
import * as FakePart from "../../parts/FakePart.ts"
import * as MixedCluster from "../../parts/MixedCluster.ts"

/** A node that commits one entry per second, and has applied entry 3 after five seconds. */
const make = (status: ReturnType<Options["status"]>) => {
  const fresh = (at: number) => ({ index: at / 1000, at })
  const overtaking = new Overtaking({ now: () => 5000, fresh, applied: () => 3, status: () => status })
  for (const now of [1000, 2000, 3000, 4000]) overtaking.observe(now)
  return overtaking
}

it("the age counts from the part's position or the node's, whichever is earlier", () => {
  const overtaking = make({ reads: "Serve", isBlocked: false })
  assert.deepStrictEqual([overtaking.allows(2, 2999), overtaking.allows(2, 3000)], [false, true])
  assert.deepStrictEqual([overtaking.allows(9, 1999), overtaking.allows(9, 2000)], [false, true])
})

it("no read overtakes on a node that holds reads, rejects them, or is blocked", () => {
  for (const [reads, isBlocked] of [["Hold", false], [damagedError, false], ["Serve", true]] as const) {
    assert.isFalse(make({ reads, isBlocked }).allows(3, Infinity))
  }
})

it.effect("no read overtakes an entry that a running caller of Raft.ready was promised", () =>
  Effect.gen(function*() {
    const overtaking = make({ reads: "Serve", isBlocked: false })
    const allowed = () => [2, 3, 9].map((index) => overtaking.allows(index, Infinity))
    const caller = yield* Effect.forkChild(Effect.never)
    overtaking.promises.add(caller, 3)
    assert.deepStrictEqual(allowed(), [false, true, true])
    overtaking.promises.add(caller, 4)
    assert.deepStrictEqual(allowed(), [false, false, false])
    yield* Fiber.interrupt(caller)
    assert.deepStrictEqual(allowed(), [true, true, true])
  }))

const alone: MixedCluster.NodeOf = (disk, options) => Replicated.node([FakePart.make(FakePart.Words, disk)], options)

describe.each([["alone", alone], ["behind an apply queue", MixedCluster.mixed()]])("a part %s", (_, node) => {
  type Node = ReturnType<Effect.Success<ReturnType<typeof MixedCluster.make>>["get"]>

  /** Whether a state with the entries up to `applied` may be served, with a `maxAge` of one and of three seconds. */
  const allows = ({ words }: Node, applied?: number) =>
    Effect.forEach(
      [1000, 3000],
      (maxAge) => Effect.isSuccess(words.read(new OvertakingQuery(applied), { consistency: "stale", maxAge }))
    )

  const start = Effect.fnUntraced(function*(ids: ReadonlyArray<string>) {
    const cluster = yield* MixedCluster.make({ ids, node })
    yield* MixedCluster.run(cluster.leader.words.propose("first"))
    yield* TestClock.adjust("2 seconds")
    return cluster
  })

  it.effect.each([1, 3])("is as old as its slow command, on each of %i voters", (voters) =>
    Effect.gen(function*() {
      const { all, leader } = yield* start(["n1", "n2", "n3"].slice(0, voters))
      yield* Effect.forkScoped(leader.words.propose("slow 60000"))
      yield* TestClock.adjust("2 seconds")
      for (const each of all()) assert.deepStrictEqual(yield* allows(each), [false, true])
    }))

  it.effect("is as old as the first command that it reports as unapplied", () =>
    Effect.gen(function*() {
      const { leader } = yield* start(["n1"])
      yield* MixedCluster.run(leader.words.propose("second"))
      const { index } = leader.disk.content.position
      yield* TestClock.adjust("2 seconds")
      assert.deepStrictEqual(
        [yield* allows(leader, index - 1), yield* allows(leader, index)],
        [[false, true], [true, true]]
      )
    }))

  it.effect("ages on a leader and a follower that are cut off", () =>
    Effect.gen(function*() {
      const { all, network } = yield* start(["n1", "n2", "n3"])
      for (const { id } of all()) yield* network.isolate(id)
      yield* TestClock.adjust(300)
      const early = yield* Effect.forEach(
        all(),
        ({ words }) => Effect.isSuccess(words.read(new OvertakingQuery(), { consistency: "stale", maxAge: 200 }))
      )
      assert.deepStrictEqual(early, [false, false, false])
      yield* TestClock.adjust(1700)
      for (const each of all()) assert.deepStrictEqual(yield* allows(each), [false, true])
    }))
})
