import { assert, expectTypeOf, it } from "@effect/vitest"
import * as Replicated from "effect-raft/Replicated"

it("the deprecated names of Replicated are aliases", () => {
  assert.strictEqual(Replicated.answer, Replicated.handleRequest)
  assert.strictEqual(Replicated.RefusesInvalidStates, Replicated.RejectInvalidStates)
  expectTypeOf<Replicated.Place>().toEqualTypeOf<Replicated.Cursor>()
})
