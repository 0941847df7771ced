/** Under random faults, each dead holder expires exactly once, and no live holder does. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Random } from "effect"
import * as Seeds from "../../../../test/fixtures/Seeds.ts"
import { type Cluster, down, Fleet, join, scenario } from "./Fleet.ts"

const ids = ["n1", "n2", "n3"]

type Fault = (cluster: Cluster, millis: number) => Effect.Effect<unknown>

const until = (millis: number, restore: (id: string) => Effect.Effect<void>) => (all: ReadonlyArray<string>) =>
  Effect.delay(Effect.forEach(all, restore, { concurrency: 3 }), millis)

const pauseAll: Fault = (cluster, millis) =>
  Effect.flatMap(Effect.forEach(ids, (id) => cluster.node(id).pause), until(millis, cluster.resume))

const faults: Record<string, Fault> = {
  killLeader: (cluster, millis) => Effect.flatMap(Effect.all([cluster.leader.kill]), until(millis, cluster.start)),
  stopLeader: (cluster, millis) => Effect.flatMap(Effect.all([cluster.leader.stop]), until(millis, cluster.start)),
  isolateLeader: (cluster, millis) => Effect.andThen(cluster.leader.isolate, Effect.delay(cluster.heal, millis)),
  pauseLeader: (cluster, millis) => Effect.flatMap(Effect.all([cluster.leader.pause]), until(millis, cluster.resume)),
  pauseAll,
  killAll: (cluster, millis) =>
    Effect.flatMap(Effect.forEach(ids, (id) => cluster.node(id).kill), until(millis, cluster.start)),
  isolateAll: (cluster, millis) =>
    Effect.andThen(Effect.forEach(ids, (id) => cluster.node(id).isolate), Effect.delay(cluster.heal, millis)),
  /** The members stall again and again, while commands keep arriving. */
  overload: Effect.fnUntraced(function*(cluster, millis) {
    const command = Effect.ignore(Fleet.use((fleet) => fleet.Evict({ key: "none" })))
    const burst = Effect.replicateEffect(command, 50, { concurrency: 50 })
    const load = yield* Effect.forever(Effect.delay(burst, 200)).pipe(
      Effect.provide(cluster.client([Fleet])),
      Effect.forkChild
    )
    for (let left = millis; left > 0;) {
      const stall = yield* Random.nextIntBetween(200, 1900)
      yield* Effect.delay(pauseAll(cluster, stall), 30)
      left -= stall
    }
    yield* Fiber.interrupt(load)
  })
}

/** The usual period. Faults last up to one and a half times as long. */
const period = 10_000

it.effect.each(Seeds.several(10, 100))(
  "expires each dead holder once and no live one, with the seed %d",
  (seed) =>
    scenario(
      Effect.fn(function*(cluster, hold) {
        const order = yield* Random.shuffle(Object.values(faults))
        const keys = Array.from({ length: order.length + 4 }, (_, index) => `agent ${index}`)
        const leases = yield* cluster.leader.run(Effect.forEach(keys, (key) => join(key, period)))
        const holders = yield* Effect.forEach(
          leases,
          (lease) => Effect.forkChild(Effect.provide(hold(lease), cluster.client([Fleet])))
        )
        for (const [round, fault] of order.entries()) {
          yield* Effect.sleep(yield* Random.nextIntBetween(0, 6000))
          yield* Fiber.interruptAll(holders.slice(round, round + 1))
          yield* fault(cluster, yield* Random.nextIntBetween(100, 1.5 * period))
        }
        yield* Effect.sleep(period + 4000)
        assert.deepStrictEqual((yield* cluster.leader.run(down)).toSorted(), keys.slice(0, order.length))
        assert.isTrue(holders.slice(order.length).every((holder) => holder.pollUnsafe() === undefined))
      }, Random.withSeed(seed)),
      { seed }
    )
)
