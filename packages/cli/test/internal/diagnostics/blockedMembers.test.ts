/** The CLI recognizes a blocked member of any version. */
import { assert, it } from "@effect/vitest"
import { reasonOf } from "../../../src/internal/diagnostics/blockedMembers.ts"

it.each(["has stopped applying entries", "applies nothing from there on"])(
  "the wording '%s' is matched only if the node sends no `blocked` field",
  (wording) => {
    const reasons = ["n1 is the leader", `the state machine cannot apply entry 7, and ${wording}: unknown command`]
    assert.strictEqual(reasonOf({ reasons }), reasons[1])
    assert.isNull(reasonOf({ reasons, blocked: null }))
    assert.strictEqual(reasonOf({ reasons, blocked: "any wording" }), "any wording")
  }
)
