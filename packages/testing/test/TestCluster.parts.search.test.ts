/** The testing tools detect a faulty part on a node whose typed service is correct. */
import * as StateMachineTest from "@effect-raft/testing/StateMachineTest"
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger, Random, Schema } from "effect"
import { Part, Raft, Replicated } from "effect-raft"
import * as CountingPart from "./CountingPart.ts"

class Counter extends Replicated.Service<Counter>()("test/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ success: Schema.Int }) },
  queries: {}
}) {
  static readonly layer = Counter.toLayer(0, { Add: (total) => [total + 1, total + 1] })
}

const write = CountingPart.keyOf("test/Part").use(({ propose }) => propose(CountingPart.command))

/** A node that sends one command to its part. The part of n3 has the given options. */
const nodeWith = (faulty: CountingPart.Options) => (options: Raft.Options) => {
  const part = CountingPart.make("test/Part", options.id === "n3" ? faulty : { ...faulty, step: Effect.succeed(1) })
  return Layer.provideMerge(
    Layer.effectDiscard(Effect.forkScoped(Effect.ignore(Effect.andThen(Raft.ready, write)))),
    Replicated.node([Counter.layer, part], options)
  )
}

it.each([
  ["is correct", {}, "good"] as const,
  ["hangs", { step: Effect.never }, "stuck"] as const,
  ["diverges", { step: Effect.succeed(2) }, "unsafe"] as const,
  ["diverges and is repaired", { step: Effect.succeed(2), canRepair: true }, "unsafe"] as const
])("`TestCluster.run` reports whether a part %s", (_, options, verdict) => {
  const report = TestCluster.run(
    {
      service: Counter,
      layer: nodeWith(options),
      model: { initial: 0, apply: (total: number) => [total + 1, total + 1] as const },
      action: Effect.void,
      perform: (counter) => counter.Add()
    },
    { seed: 1, faults: 0 }
  )
  assert.strictEqual(report.verdict, verdict, report.why)
})

it.effect("`TestCluster.scenario` fails if a part has diverged", () =>
  TestCluster.scenario(nodeWith({ step: Effect.succeed(2) }), (cluster) => cluster.leader.run(write)).pipe(
    Effect.provide(Logger.layer([])),
    Effect.exit,
    Effect.map((exit) => assert.include(String(exit), "alarm"))
  ))

it.effect.each([
  ["fails if a part hangs", Effect.never, "test/Part on n3 is stuck"] as const,
  ["waits for a slow part", Effect.as(Effect.sleep(40_000), 1), "Success"] as const
])(
  "`TestCluster.scenario` $0",
  ([, step, expected]) =>
    TestCluster.scenario(
      nodeWith({ step }),
      (cluster) => Effect.andThen(cluster.leader.run(Effect.void), Effect.sleep(3000))
    ).pipe(
      Effect.provide(Logger.layer([])),
      Effect.exit,
      Effect.map((exit) => assert.include(String(exit), expected))
    )
)

it.effect("`StateMachineTest` compares the replies that a part computes in the background", () =>
  Effect.gen(function*() {
    const run = (reply: Effect.Effect<number>) => {
      const apply = Effect.forEach(() => Effect.succeed(new Part.PendingReply(reply)))
      const machine = Effect.sync(() => ({ ...CountingPart.machineOf(), apply }))
      const cases = StateMachineTest.cases({ machine, commands: [CountingPart.command], queries: [] })
      return Effect.forEach(cases, ([, check]) => check)
    }
    yield* run(Effect.succeed(1))
    assert.include(String(yield* Effect.exit(run(Random.next))), "AssertionError")
  }))

it("`TestCluster.run` accepts a slow part that is never idle", () => {
  const part = CountingPart.make("test/Part", { step: Effect.as(Effect.sleep(20), 1) })
  const writer = Effect.andThen(Raft.ready, Effect.forever(Effect.delay(Effect.ignore(write), 10)))
  const report = TestCluster.run(
    {
      service: Counter,
      layer: (options: Raft.Options) =>
        Layer.provideMerge(
          Layer.effectDiscard(Effect.forkScoped(Effect.ignore(writer))),
          Replicated.node([Counter.layer, part], options)
        ),
      model: { initial: 0, apply: (total: number) => [total + 1, total + 1] as const },
      action: Effect.void,
      perform: (counter) => counter.Add()
    },
    { seed: 1, faults: 0, clients: 1 }
  )
  assert.strictEqual(report.verdict, "good", report.why)
})
