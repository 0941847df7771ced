/** A state machine's own files count in the node's size and alarms. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import type { StateFiles } from "effect-raft/StateMachine"
import * as TestNodes from "../../../../../test/fixtures/TestNodes.ts"

const startWith = Effect.fnUntraced(function*(watch: StateFiles["watch"]) {
  const nodes = yield* TestNodes.make({
    ids: ["n1"],
    machine: (_, machine) => ({ ...machine, files: { paths: ["/data/app.db"], size: () => 700, watch } }),
    storage: (_, storage) => ({
      ...storage,
      size: () => 50,
      watch: (warn, stateBytes) => Effect.andThen(warn(`${stateBytes?.()} bytes of state`), Effect.never)
    })
  })
  return nodes.get("n1").raft
})

it.effect("the size of the files is added to the storage's, and passed to its check of the free space", () =>
  Effect.gen(function*() {
    const { alarms, dataBytes } = yield* (yield* startWith(() => Effect.never)).status
    assert.strictEqual(dataBytes, 750)
    assert.deepStrictEqual(alarms.map(({ kind, message }) => [kind, message]), [["room", "n1: 700 bytes of state"]])
  }))
