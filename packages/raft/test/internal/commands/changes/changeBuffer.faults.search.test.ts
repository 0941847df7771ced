import { RunningClock } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Random, Schema, Stream } from "effect"
import type * as Raft from "effect-raft/Raft"
import * as Replicated from "effect-raft/Replicated"
import { ifComplete } from "../../../../../../test/fixtures/completeRun.ts"
import * as TypedCluster from "../../../clusters/TypedCluster.ts"

/** Counts its commands, so that the replies reveal their order. */
class Tally extends Replicated.Service<Tally>()("app/Tally", {
  state: Schema.Int,
  commands: { Count: Replicated.command({ payload: {}, success: Schema.Int }) },
  queries: {}
}) {
  static readonly layer = Tally.toLayer(0, { Count: (count) => [count + 1, count + 1] })
}

const { ids } = TypedCluster

/** Consumes changes under faults. Returns how many it received and how many gaps were reported. */
const follow = Effect.fnUntraced(function*() {
  const nodes = yield* TypedCluster.make({ snapshotEntries: 30, entriesKept: 1 })
  const running = new Map<string, Context.Context<Tally | Raft.Raft>>()
  const restart = (id: string) => Effect.map(nodes.start(id, Tally.layer), (context) => void running.set(id, context))
  yield* Effect.forEach(ids, restart)
  const anyId = Effect.map(Random.nextIntBetween(0, ids.length), (i) => ids[i] ?? "n1")
  const any = Effect.map(anyId, (id) => running.get(id) ?? assert.fail("the node is not running"))

  const counting = Effect.gen(function*() {
    const tally = Context.get(yield* any, Tally)
    yield* Effect.forkChild(Effect.ignore(tally.Count()))
    yield* Effect.sleep(yield* Random.nextIntBetween(1, 30))
  })
  const restarting = Effect.gen(function*() {
    const id = yield* anyId
    yield* nodes.stop(id)
    yield* Effect.sleep(yield* Random.nextIntBetween(100, 2000))
    yield* restart(id)
    yield* Effect.sleep(yield* Random.nextIntBetween(500, 1500))
  })
  yield* Effect.forkChild(Effect.forever(counting))
  yield* Effect.forkChild(Effect.forever(restarting))

  let after: Replicated.Cursor | undefined
  let [last, received, missed, isAfterGap] = [0, 0, 0, false]
  for (let iteration = 0; iteration < 60; iteration++) {
    const changes = Stream.take(Replicated.changes(Tally, { after }), yield* Random.nextIntBetween(1, 20))
    const listen = Stream.runForEach(changes, (change) =>
      Effect.sync(() => {
        after = change.at
        if (change._tag !== "Applied") {
          missed++
          isAfterGap = true
          return
        }
        if (isAfterGap) assert.isAbove(change.reply, last)
        else assert.strictEqual(change.reply, last + 1, `after ${missed} reported gaps`)
        isAfterGap = false
        last = change.reply
        received++
      }))
    yield* Effect.ignore(Effect.timeoutOption(Effect.provide(listen, yield* any), "1 second"))
    yield* Effect.sleep(yield* Random.nextIntBetween(0, 300))
  }
  return { received, missed }
})

describe("a consumer that switches nodes while nodes restart", () => {
  it.effect("is notified of every gap", () =>
    Effect.gen(function*() {
      const runs = yield* Effect.forEach(
        [2, ...ifComplete(3, 4)],
        (seed) => Effect.scoped(Random.withSeed(follow(), `news ${seed}`))
      )
      for (const { received } of runs) assert.isAbove(received, 200)
      assert.isTrue(runs.some(({ missed }) => missed > 0))
    }).pipe(Effect.provide(RunningClock.layer)))
})
