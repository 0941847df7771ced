import { assert, it } from "@effect/vitest"
import { howToRun } from "../../../../src/internal/sqlite/versions/runtimeAdvice.ts"

it.each([
  ["Node 24.14.0", "Node 24.14.0 and effect-raft 0.13.0"],
  ["Node 26.15.1", "Node 26.15.1"],
  ["Bun 1.5.0", "Bun 1.5.0"]
])("the advice for a write of %s is to run %s", (name, advice) => {
  assert.strictEqual(howToRun({ name, sqlite: "3.51.2" }), advice)
})
