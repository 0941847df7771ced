import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as TestNodes from "../../../../../../test/fixtures/TestNodes.ts"

it.effect("a node that cannot advertise a capability with a lone surrogate names it in the error", () =>
  Effect.gen(function*() {
    const abilities = ["app/🙂+due", "app/\ud83d+due"]
    const exit = yield* Effect.exit(TestNodes.make({ machine: (_, machine) => ({ ...machine, abilities }) }))
    assert.include(String(exit), String.raw`TypeError: the capability "app/\ud83d+due" is not valid Unicode`)
  }))
