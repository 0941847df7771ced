/**
 * Random outages, one member at a time, without an operator. One command gives some members a wrong state. Half of the
 * outages end with a snapshot install.
 */
import { assert, it } from "@effect/vitest"
import { Effect, Logger, Random } from "effect"
import * as Replicated from "effect-raft/Replicated"
import { TestClock } from "effect/testing"
import * as Seeds from "../../../../../../test/fixtures/Seeds.ts"
import * as MixedCluster from "../../parts/MixedCluster.ts"

const { run } = MixedCluster
const ids = ["n1", "n2", "n3"]

const walk = Effect.fnUntraced(function*(wrong: ReadonlyArray<string>) {
  const cluster = yield* MixedCluster.make({
    config: { electionTimeout: 1200, heartbeatInterval: 400, snapshotEntries: 8, entriesKept: 6 },
    // The correct total is 0.
    node: (_, options) => Replicated.node([MixedCluster.counter(() => wrong.indexOf(options.id) + 1)], options)
  })
  const { all, awaitLeader, network, start, stop } = cluster
  const add = (amount: number) => Effect.flatMap(awaitLeader, ({ counter }) => run(counter.Add({ amount })))
  // A leader that is outvoted fails a write while it transfers leadership.
  const write = Effect.retry(Effect.tapError(add(0), () => TestClock.adjust(1000)), { times: 2 })
  const triggerAt = yield* Random.nextIntBetween(0, 3)
  for (let round = 0; round < 4; round++) {
    if (triggerAt === 2 * round) yield* Effect.andThen(add(1), TestClock.adjust(3000))
    const [id, isStopped] = [yield* Random.choice(ids), yield* Random.nextBoolean]
    yield* Effect.andThen(isStopped ? stop(id) : network.isolate(id), TestClock.adjust(3000))
    if (triggerAt === 2 * round + 1) yield* add(1)
    yield* Effect.replicateEffect(Effect.andThen(write, TestClock.adjust(100)), yield* Random.choice([3, 16]))
    yield* Effect.all([isStopped ? start(id) : network.heal, TestClock.adjust(8000), write, TestClock.adjust(2000)])
  }
  const applied = yield* Effect.forEach(all(), ({ raft }) => Effect.map(raft.status, (status) => status.applied))
  assert.lengthOf(new Set(applied), 1, "a voter was left behind")
  for (const { counter, id } of all()) if (!wrong.includes(id)) yield* run(counter.Total())
  assert.strictEqual((yield* cluster.alarms).length > 0, wrong.length > 0)
})

it.effect.each(Seeds.several(8, 100, 5).map((seed, i) => ({ seed, wrong: [3, 1, 3, 1, 0][i % 5] })))(
  "a connected quorum accepts writes with $wrong wrong states (seed $seed)",
  ({ seed, wrong }) => walk(ids.slice(0, wrong)).pipe(Random.withSeed(seed), Effect.provide(Logger.layer([])))
)
