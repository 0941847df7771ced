/** The CLI recognizes a blocked member of any version. */
import { assert, it } from "@effect/vitest"
import { reasonOf } from "../../../src/internal/diagnostics/blockedMembers.ts"

it("the reasons are searched only if the node sends no `blocked` field", () => {
  const reason = "the state machine cannot apply entry 7, and applies nothing from there on: unknown command"
  const reasons = ["n1 is the leader", reason]
  assert.strictEqual(reasonOf({ reasons }), reason)
  assert.isNull(reasonOf({ reasons, blocked: null }))
  assert.strictEqual(reasonOf({ reasons, blocked: "any wording" }), "any wording")
})
