/** Tests that neither a partition nor an older worker stops the items of an outbox. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger, Schedule, Schema, Stream } from "effect"
import { Locks, Outbox, type Raft, Replicated } from "effect-raft"
import { Transport } from "effect-raft/Transport"
import { calls, groupsOf, Hooks, node } from "./Hooks.ts"

type Execute = () => Effect.Effect<void>

/** Cuts off the process that runs the items, and returns how many runs start in the time after the last partition. */
const partitions = (times: number, workerOf: (execute: Execute) => Layer.Layer<never, never, Hooks | Locks.Locks>) => {
  let starts: Array<string> = []
  const layer = (options: Raft.Options) =>
    workerOf(() => Effect.andThen(Effect.sync(() => starts.push(options.id)), Effect.never)).pipe(
      Layer.provideMerge(node(options))
    )
  return TestCluster.scenario(
    layer,
    Effect.fn(function*(cluster) {
      yield* cluster.leader.run(Hooks.use((hooks) => hooks.Add({ groups: groupsOf("a", 5) })))
      yield* Effect.sleep("5 seconds")
      for (let left = times; left > 0; left--) {
        yield* cluster.node(starts.at(-1) ?? assert.fail("nothing runs")).isolate
        starts = []
        yield* Effect.delay(cluster.heal, "12 seconds")
        yield* Effect.sleep("8 seconds")
      }
      return starts.length
    })
  ).pipe(Effect.provide(Logger.layer([])))
}

it.effect("after partitions, a queue's items restart together", () =>
  Effect.map(
    partitions(3, (execute) => Outbox.layer({ ...calls, execute })),
    (starts) => assert.strictEqual(starts, 5)
  ))

it.effect("ten partitions do not make a stream's item a dead letter", () =>
  Effect.map(
    partitions(10, (execute) =>
      Outbox.make({
        name: "calls",
        next: Stream.make(1),
        execute,
        done: () => Effect.void,
        deadLetter: () => Effect.void
      })),
    (starts) => assert.strictEqual(starts, 1)
  ))

const OldCalls = Outbox.schema(Schema.Struct({ group: Schema.String, n: Schema.Literal(0) }))

class OldHooks extends Replicated.Service<OldHooks>()("test/Hooks", {
  state: Schema.Struct({ calls: OldCalls }),
  commands: {},
  queries: {}
}) {}

it.effect("an item that a remote worker cannot decode fails alone, and uses up its attempts", () =>
  TestCluster.scenario(
    node,
    Effect.fn(function*(cluster) {
      const sent: Array<string> = []
      const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))
      const worker = Outbox.layer({
        service: OldHooks,
        queue: "calls",
        retry: Schedule.upTo(Schedule.spaced("10 seconds"), { times: 1 }),
        execute: ({ group }) => Effect.sync(() => sent.push(group))
      }).pipe(
        Layer.provide(Replicated.client([OldHooks, Locks.Locks], { members })),
        Layer.provide(Layer.succeed(Transport, { join: cluster.network.join }))
      )
      yield* cluster.leader.run(Hooks.use(Effect.fn(function*(hooks) {
        yield* hooks.Add({ groups: ["b"], n: 1 })
        yield* hooks.Add({ groups: ["a", "b", "c"] })
        yield* Effect.forkChild(Layer.launch(worker))
        assert.isEmpty(yield* Effect.delay(hooks.Dead(), "5 seconds"))
        assert.sameMembers(sent, ["a", "c"])
        assert.match((yield* Effect.delay(hooks.Dead(), "10 seconds")).join(), /this version cannot decode it/)
        assert.sameMembers(sent, ["a", "b", "c"])
      })))
    })
  ).pipe(Effect.provide(Logger.layer([]))))
