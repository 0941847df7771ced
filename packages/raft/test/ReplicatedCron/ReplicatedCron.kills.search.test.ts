/** Tests a cron job while random nodes are killed. */
import { assert, it } from "@effect/vitest"
import { Array, Effect, Random } from "effect"
import { ifComplete } from "../../../../test/fixtures/completeRun.ts"
import { ids, scenario, until } from "../clusters/CronCluster.ts"

const pause = Effect.flatMap(Random.nextIntBetween(0, 90_000), Effect.sleep)
const job = { catchUp: "all", work: Effect.sleep("25 seconds") } as const
const rounds = 10

it.effect.each([1, ...ifComplete(2, 3)])(
  "no occurrence is missed under kills, run %i",
  () =>
    Effect.flatMap(Random.nextIntBetween(1, 1_000_000), (seed) =>
      scenario(() => job, function*(cluster, runs) {
        yield* until(1.2)
        for (let round = 0; round < rounds; round++) {
          const others = (yield* Random.shuffle(ids)).slice(0, yield* Random.nextIntBetween(0, 3))
          const victims = new Set([runs.node, ...others])
          for (const id of victims) yield* cluster.node(id).kill
          yield* pause
          for (const id of victims) yield* cluster.start(id)
          yield* pause
        }
        yield* until(35.9)
        assert.deepStrictEqual(Array.dedupeAdjacent(runs.finished), Array.range(1, 35), `seed ${seed}`)
        // The first kill hits a run, and each round repeats at most one.
        assert.include(Array.range(1, rounds), runs.started.length - 35, `seed ${seed}`)
      }, seed))
)
