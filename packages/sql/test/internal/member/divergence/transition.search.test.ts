/** Rolling upgrades and rollbacks of SQLite under load, in a seeded order. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Random } from "effect"
import { sampleOf } from "../../../../../../test/fixtures/completeRun.ts"
import { inVirtualTime, makeCluster } from "../versions/mixedCluster.ts"

const shapes = [["n1", "n2", "n3"], ["n1", "n2", "w"], ...process.env["SEED"] ? [["n1", "n2", "n3", "n4", "n5"]] : []]

/** `differing` is the fraction of writes whose result depends on the version. */
const cases = shapes.flatMap((ids, shape) =>
  [0, 0.05, 1].map((differing, at) => ({ ids, differing, isShared: (shape + at) % 2 === 1 }))
)

it.effect.each(sampleOf(cases, 5))(
  "every acknowledged result stays: %j",
  ({ differing, ids, isShared }) =>
    inVirtualTime(Effect.gen(function*() {
      const cluster = yield* makeCluster(Object.fromEntries(ids.map((id) => [id, 15])), { isShared })
      const full = ids.filter((id) => id !== "w")
      const [serving, acknowledged, failures] = [new Set(full), new Array<unknown>(), new Array<string>()]
      const write = Effect.gen(function*() {
        const id = (yield* Random.shuffle(serving))[0]!
        const { sql } = cluster.node(id)
        const value = (yield* Random.next) < differing ? "digits()" : "0"
        const insert = sql.unsafe(`INSERT INTO t VALUES (NULL, ${value}) RETURNING id || ' ' || n`).values
        yield* Effect.match((yield* Random.nextBoolean) ? insert : sql.withTransaction(insert), {
          onSuccess: (rows) => acknowledged.push(rows[0]![0]),
          onFailure: ({ message }) => failures.push(`${id}: ${message}`)
        })
        yield* Effect.sleep(yield* Random.nextIntBetween(1, 800))
      })
      for (const version of [17, 15]) {
        const load = yield* Effect.forkChild(
          Effect.all([write, write].map((each) => Effect.forever(each)), { concurrency: 2 })
        )
        for (const id of yield* Random.shuffle(full)) {
          serving.delete(id)
          yield* Effect.delay(cluster.node(id).stop, 1000)
          yield* Effect.delay(cluster.start(id, version), yield* Random.nextIntBetween(1, 3000))
          serving.add(id)
          yield* Effect.sleep(yield* Random.nextIntBetween(3000, 8000))
        }
        yield* Fiber.interrupt(load)
        const [first, ...others] = yield* cluster.everywhere("SELECT id || ' ' || n FROM t ORDER BY id")
        for (const rows of others) assert.deepStrictEqual(rows, first)
        assert.includeMembers(first!, acknowledged)
        assert.isNotEmpty(cluster.logged(new RegExp(`all members run SQLite version 3.${version}`)))
      }
      assert.isAbove(acknowledged.length, 10)
      assert.isEmpty(cluster.logged(/no majority/))
      if (differing === 0) assert.deepStrictEqual([...failures, ...cluster.logged(/rebuilt/)], [])
    }))
)
