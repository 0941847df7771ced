import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Replicated } from "effect-raft"
import { Auctions, expiry, handlers, initial, type State } from "../../../fixtures/DatedCluster.ts"

it.each<[string, Replicated.LayerOptions<State>]>([
  ["must be a positive integer, but is 0", { ...expiry, dueVersion: 0 }],
  ["must be a positive integer, but is 1.5", { ...expiry, dueVersion: 1.5 }],
  ["has due without onDue", { due: expiry.due } as never],
  ["has onDue without due", { onDue: expiry.onDue } as never],
  ["needs due and onDue", { dueVersion: 2, previousDue: expiry }],
  ["needs a dueVersion above 1", { ...expiry, previousDue: expiry }],
  ["needs both due and onDue", { ...expiry, dueVersion: 2, previousDue: { onDue: expiry.onDue } as never }],
  ["has toDates, which needs time", { toDates: (state) => state }]
])("toLayer throws: %s", (message, options) => {
  assert.throws(() => Auctions.toLayer(initial, handlers, options), TypeError, message)
})

it.effect("a service in cluster time advertises only what earlier releases did", () =>
  Effect.gen(function*() {
    const { abilities = [] } = yield* Auctions.toLayer(initial, handlers, expiry).machine
    assert.deepStrictEqual(abilities.filter((each) => each.includes("+")), ["app/Auctions+due"])
  }))
