import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Locks, Replicated } from "effect-raft"
import { fromStateMachine } from "../../../../src/internal/hosting/publicBoundary.ts"
import { takesTime } from "../../../../src/internal/service/definition/timeReaders.ts"
import { Auctions, handlers, initial, type State } from "../../../fixtures/DatedCluster.ts"
import { dates, layerOf } from "../../../fixtures/TimedServices.ts"

const pair = (state: number, payload: number) => [state, payload]

it.each<[string, unknown, boolean]>([
  ["four parameters", handlers.Stamp, true],
  ["a default for now", (state: number, _: unknown, __: unknown, now = 0) => state + now, true],
  ["a rest parameter", (...all: Array<number>) => all, true],
  ["bound arguments", pair.bind(undefined, 1), true],
  ["three parameters", (state: number, _: unknown, at: number) => state + at, false],
  ["a spread in its body", (state: Array<number>) => Math.max(...state), false],
  ["a default in its payload", (state: number, { by = 1 }) => state + by, false]
])("takesTime recognizes a handler with %s", (_, handler, expected) => assert.strictEqual(takesTime(handler), expected))

const Get = (state: State) => ({ ...state, now: 0 })
const timeless = { ...handlers, Get, Stamp: (state: State) => [state, Get(state)] as const }

it.effect.each<{ reader: string; own: Partial<typeof handlers>; ticks: boolean; stores: boolean }>([
  { reader: "no handler", own: {}, ticks: false, stores: false },
  { reader: "a query", own: { Get: handlers.Get }, ticks: true, stores: false },
  { reader: "a wrapped query", own: { Get: (...all) => handlers.Get(...all) }, ticks: true, stores: false },
  { reader: "a command", own: { Stamp: handlers.Stamp }, ticks: true, stores: true }
])(
  "beside dates and locks, a node finds that $reader reads the cluster time",
  ({ own, stores, ticks }) =>
    Effect.gen(function*() {
      const layers = [layerOf("Offers", dates), Locks.layer, Auctions.toLayer(initial, { ...timeless, ...own })]
      for (const order of [layers, layers.toReversed()]) {
        const { readsTime, times } = (yield* fromStateMachine(yield* Replicated.describe(order).machine)).typed!
        assert.strictEqual(readsTime, ticks)
        const logged = times.choose([], { agreed: [], common: [], hasLevel3: true, isEnabled: () => true })
        assert.deepStrictEqual(logged, stores ? ["app/Auctions+cluster"] : [])
      }
    })
)
