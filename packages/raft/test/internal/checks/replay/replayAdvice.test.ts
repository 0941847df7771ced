import { assert, it } from "@effect/vitest"
import { Schema } from "effect"
import { Migration } from "effect-raft"
import { unmigrated } from "../../../../src/internal/checks/replay/replayAdvice.ts"
import { errorOf, layerOf, restore } from "../../../fixtures/MigratedState.ts"

it("leads with a failed step, and offers neither another step nor an unchecked replay", async () => {
  const layer = layerOf(Schema.Struct({ b: Schema.Int }), { b: 0 }, [Migration.rename("a", "b")])
  const advice = unmigrated(["app/App"], 3, await errorOf(restore(layer, { a: 1, b: 2 })))
  assert.match(advice, /^the saved state of app\/App cannot be migrated: Migration\.rename.*Correct the step/)
  assert.notMatch(advice, /RAFT_ACCEPT_REPLAY|add a migration/)
})
