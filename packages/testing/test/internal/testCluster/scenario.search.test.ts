import * as Simulation from "@effect-raft/testing/Simulation"
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, describe, it } from "@effect/vitest"
import { Cause, Clock, Context, Effect, Fiber, Layer, Schema } from "effect"
import { Raft, Replicated } from "effect-raft"
import * as OldLevels from "../../../../../test/fixtures/OldLevels.ts"

class Counter extends Replicated.Service<Counter>()("test/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ payload: { amount: Schema.Int }, success: Schema.Int }) },
  queries: { Total: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly layer = Counter.toLayer(0, {
    Add: (total, { amount }) => [total + amount, total + amount],
    Total: (total) => total
  })
}

class HostClock extends Context.Service<HostClock, Clock.Clock>()("test/HostClock") {}

const add = (amount: number) => Counter.use((counter) => counter.Add({ amount }))
const total = Counter.use((counter) => counter.Total())

describe("a scenario's clocks", () => {
  const startDate = "2027-03-01"

  it.effect("start at `startDate`, and a shift moves one of them, across a restart", () =>
    TestCluster.scenario(
      (options) => Layer.merge(Counter.layer(options), Layer.effect(HostClock, Clock.Clock)),
      (cluster) =>
        Effect.gen(function*() {
          yield* cluster.node("n2").shiftClock("-2 hours")
          yield* cluster.start(yield* cluster.node("n2").kill)
          const now = yield* Clock.currentTimeMillis
          const read = (id: string) => cluster.node(id).run(HostClock.use((clock) => clock.currentTimeMillis))
          assert.closeTo(now, Date.parse(startDate), 10_000)
          assert.deepStrictEqual([yield* read("n1"), yield* read("n2")], [now, now - 7_200_000])
        }),
      { startDate }
    ))

  it.effect.each(["soon", "01.03.2027", "2027-04-31", -1, Number.NaN])(
    "reject the start date %s",
    (startDate) =>
      Effect.gen(function*() {
        const cause = yield* Effect.flip(
          Effect.sandbox(TestCluster.scenario(Counter.layer, () => Effect.void, { startDate }))
        )
        assert.include(Cause.pretty(cause), "startDate must be a date in 1970 or later")
      })
  )
})

describe("a scenario", () => {
  for (const end of ["stop", "kill", "isolate", "pause"] as const) {
    it.effect(`elects another leader after ${end}`, () =>
      TestCluster.scenario(Counter.layer, (cluster) =>
        Effect.gen(function*() {
          assert.strictEqual(yield* cluster.leader.run(add(3)), 3)
          const first = yield* cluster.leader[end]
          const status = yield* cluster.leader.run(Raft.Raft.use((raft) => raft.status))
          assert.notStrictEqual(status.id, first)
          assert.strictEqual(yield* cluster.leader.run(add(4)), 7)
          yield* cluster.heal
          yield* cluster.resume(first)
          yield* cluster.start(first)
          assert.strictEqual(yield* cluster.node(first).run(Effect.andThen(Raft.ready, total)), 7)
        })))
  }

  for (const fault of ["pause", "isolate"] as const) {
    it.effect(`skips the old leader after ${fault} when only the other kind of fault is undone`, () =>
      TestCluster.scenario(Counter.layer, (cluster) =>
        Effect.gen(function*() {
          const first = yield* cluster.leader[fault]
          yield* fault === "pause" ? cluster.heal : cluster.resume(first)
          assert.notStrictEqual(yield* cluster.leader.kill, first)
          yield* cluster.resume(first)
        })))
  }

  it.effect("finds a leader that was paused, killed and restarted", () =>
    TestCluster.scenario(Counter.layer, (cluster) =>
      Effect.gen(function*() {
        const id = yield* cluster.leader.pause
        yield* cluster.node(id).kill
        yield* cluster.start(id)
        assert.strictEqual(yield* cluster.leader.run(add(1)), 1)
      }), { nodes: 1 }))

  it.effect("simulates an hour within seconds", () =>
    Effect.gen(function*() {
      const before = process.cpuUsage()
      const now = yield* TestCluster.scenario(Counter.layer, (cluster) =>
        Effect.gen(function*() {
          yield* cluster.leader.run(add(1))
          yield* Effect.sleep("1 hour")
          assert.strictEqual(yield* cluster.leader.run(total), 1)
          return yield* Clock.currentTimeMillis
        }))
      assert.isAbove(now, 3_600_000)
      const { system, user } = process.cpuUsage(before)
      // It takes a third of a second after warm-up.
      assert.isBelow((system + user) / 1e6, 5)
    }))

  it.effect("propagates the program's failure, and reports a node that exits during an effect", () =>
    Effect.gen(function*() {
      const failed = TestCluster.scenario(Counter.layer, () => Effect.fail("no"))
      assert.strictEqual(yield* Effect.flip(failed), "no")
      const killed = TestCluster.scenario(Counter.layer, (cluster) =>
        Effect.gen(function*() {
          const waiting = yield* Effect.forkChild(cluster.node("n1").run(Effect.never))
          yield* Effect.sleep(10)
          yield* cluster.node("n1").kill
          return yield* Fiber.join(waiting)
        }))
      assert.match(String(yield* Effect.exit(killed)), /n1 exited while an effect was running on it/)
      const alone = TestCluster.scenario(Counter.layer, (cluster) => cluster.leader.stop, { nodes: 1 })
      assert.strictEqual(yield* alone, "n1")
    }))
})

it.effect("a scenario fails if its nodes diverge", () =>
  Effect.gen(function*() {
    const nondeterministic = Counter.toLayer(0, {
      Add: (total) => [total + Math.random(), total],
      Total: (total) => total
    })
    const asserts = TestCluster.scenario(
      OldLevels.nodesAt(4, nondeterministic),
      (cluster) => cluster.leader.run(add(1))
    )
    assert.match(String(yield* Effect.exit(asserts)), /n\d has an alarm: /)
  }))

type Program = (cluster: TestCluster.ScenarioCluster<Counter>) => Effect.Effect<unknown, unknown>

const settled = Effect.promise(() => Promise.resolve())

describe("a scenario that would hang reports the cause", () => {
  const programs: ReadonlyArray<readonly [what: string, program: Program, why: RegExp]> = [
    ["a promise", () => settled, /waited for a promise, a file or a socket/],
    ["a promise on a node", (cluster) => cluster.leader.run(settled), /waited for a promise, a file or a socket/],
    ["an effect that never completes", () => Effect.never, /blocked for hours, and nothing can wake it$/],
    [
      "a paused node",
      (cluster) => Effect.andThen(cluster.node("n1").pause, cluster.node("n1").run(total)),
      /nothing can wake it. n1 is paused$/
    ],
    [
      "no running nodes",
      (cluster) => Effect.andThen(Effect.forEach(["n1", "n2", "n3"], (id) => cluster.node(id).kill), Effect.never),
      /nothing else is running$/
    ],
    ["a busy loop", () => Effect.forever(Effect.yieldNow), /never sleeps/]
  ]
  it.effect.each(programs)("%s", ([, program, expected]) =>
    Effect.gen(function*() {
      const defect = yield* Effect.flip(Effect.sandbox(TestCluster.scenario(Counter.layer, program)))
      assert.match((Cause.squash(defect) as Error).message, expected)
    }))

  const within = (more: Layer.Layer<never, never, Counter>) => (options: Raft.Options) =>
    Layer.provideMerge(more, Counter.layer(options))

  it.effect("a blocked node layer", () =>
    Effect.gen(function*() {
      const never = TestCluster.scenario(within(Layer.effectDiscard(Effect.never)), () => Effect.void)
      assert.match(String(yield* Effect.exit(never)), /n1 did not start within an hour: its layer is blocked/)
      const request = TestCluster.scenario(
        within(Layer.effectDiscard(Effect.orDie(add(1)))),
        (cluster) => cluster.leader.run(total)
      )
      assert.isAtLeast(yield* request, 1)
    }))

  it.effect("an uninterruptible region on a killed node", () =>
    Effect.gen(function*() {
      const killed = TestCluster.scenario(Counter.layer, (cluster) =>
        Effect.gen(function*() {
          const waiting = yield* Effect.forkChild(cluster.node("n1").run(Effect.uninterruptible(Effect.never)))
          yield* Effect.sleep(10)
          yield* cluster.node("n1").kill
          return yield* Fiber.join(waiting)
        }))
      assert.match(String(yield* Effect.exit(killed)), /n1 exited while an effect was running on it/)
    }))

  it.effect("but does not fail on a sleep of several hours", () =>
    TestCluster.scenario(Counter.layer, () =>
      Effect.gen(function*() {
        const { exit } = yield* Simulation.spawn("cron", Effect.sleep("3 hours"))
        yield* exit
      })))
})
