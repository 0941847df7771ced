/** Tests that a watch returns the result for its own payload, although watches of the same query share their runs. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { BigDecimal, DateTime, Duration, Effect, Equal, Hash, Option, Schema, Stream } from "effect"
import * as Replicated from "effect-raft/Replicated"
import { inspect } from "node:util"
import { keyOf } from "../../../../src/internal/service/watch/queryKey.ts"

class Echo extends Replicated.Service<Echo>()("app/Echo", {
  state: Schema.Int,
  commands: { Count: Replicated.command({}) },
  queries: { Show: Replicated.query({ payload: { value: Schema.Unknown }, success: Schema.String }) }
}) {
  static readonly layer = Echo.toLayer(0, {
    Count: (count) => [count + 1, undefined],
    Show: (count, { value }) => `${count} ${inspect(value)}`
  })
}

/** All instances are equal. */
class User extends Schema.Class<User>("User")({ name: Schema.String }) {
  [Equal.symbol]() {
    return true
  }
  [Hash.symbol]() {
    return 0
  }
}

const values = (): ReadonlyArray<unknown> =>
  [
    [{ a: 1, b: 1 }, { b: 1, a: 1 }, { a: undefined }, {}, [], [undefined], [[], 1], [[1]]],
    [0, -0, 0n, "0", null, undefined, Number.NaN, new Date(0), new Date(1), Uint8Array.of(1), Uint8Array.of(2)],
    [new Set([1, 2]), new Set([2, 1]), new Map([[1, 1], [2, 2]]), new Map([[2, 2], [1, 1]])],
    [DateTime.makeUnsafe(0), DateTime.makeUnsafe(1), Duration.millis(1), Duration.nanos(1n), Duration.infinity],
    [0, 3_600_000, "Europe/Rome", "Europe/Paris"].map((timeZone) => DateTime.makeZonedUnsafe(0, { timeZone })),
    [BigDecimal.make(1n, 0), BigDecimal.make(1n, 1), BigDecimal.make(10n, 1)],
    [new User({ name: "ann" }), new User({ name: "bob" }), { name: "ann" }, Option.some(1), Option.none()]
  ].flat()

it.effect("a watch returns what the query returns for the payload that it started with", () =>
  TestCluster.scenario(Echo.layer, (cluster) =>
    cluster.leader.run(Effect.scoped(Effect.gen(function*() {
      const echo = yield* Echo
      const payload: { value: unknown } = { value: 0 }
      const watches = yield* Effect.forEach([...values(), /a/, /b/], (value) =>
        Effect.gen(function*() {
          payload.value = value
          const pull = yield* Stream.toPull(Replicated.watch(Echo, "Show", payload))
          assert.deepStrictEqual(yield* pull, [yield* echo.Show({ value })])
          return { pull, value }
        }))
      yield* echo.Count()
      for (const { pull, value } of watches) assert.deepStrictEqual(yield* pull, [yield* echo.Show({ value })])
    })))))

it("identical payloads share a key, unless they are cyclic", () => {
  const keysOf = (payloads: ReadonlyArray<unknown>) => payloads.map((payload) => keyOf({ tag: "Show", payload }))
  assert.deepStrictEqual(keysOf(values()), keysOf(values()))
  const cyclic: Array<unknown> = []
  cyclic.push(cyclic)
  assert.notDeepEqual(keysOf([cyclic]), keysOf([cyclic]))
})
