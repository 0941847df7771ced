import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import * as StateSource from "../../../../src/internal/checks/repair/stateSource.ts"
import * as Text from "../../../../src/shared/Text.ts"

/** Serves `node.state` in chunks of two characters. */
const start = Effect.gen(function*() {
  const node = { index: 1, state: "abcde", canOffer: true }
  const serve = yield* StateSource.make({
    canOffer: () => node.canOffer,
    capture: Effect.sync(() => ({
      position: { index: node.index, term: 1 },
      bytes: Stream.make(Text.encode(node.state))
    })),
    chunkLimit: 2
  })
  const read = (offsets: ReadonlyArray<number>, atLeast = 1) =>
    Effect.forEach(
      offsets,
      (offset) =>
        Effect.map(
          serve("n2", { id: 1, atLeast, offset }),
          (result) => typeof result === "object" ? Text.decode(result.bytes) : result
        )
    )
  return { node, read }
})

it.effect("repeats a lost chunk, and starts again for a member that has restarted", () =>
  Effect.gen(function*() {
    const { read } = yield* start
    assert.deepStrictEqual(yield* read([0, 2, 2, 0, 2, 4]), ["ab", "cd", "cd", "ab", "cd", "e"])
  }))

it.effect("keeps the captured state until the member needs a later one", () =>
  Effect.gen(function*() {
    const { node, read } = yield* start
    yield* read([0])
    Object.assign(node, { index: 2, state: "vwxyz" })
    assert.deepStrictEqual([yield* read([0]), yield* read([0], 2)], [["ab"], ["vw"]])
  }))

it.effect("ends a transfer once its state may no longer be copied", () =>
  Effect.gen(function*() {
    const { node, read } = yield* start
    yield* read([0])
    node.canOffer = false
    assert.deepStrictEqual(yield* read([2, 0]), ["rejected", "rejected"])
  }))
