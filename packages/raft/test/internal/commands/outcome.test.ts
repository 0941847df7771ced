import { assert, it } from "@effect/vitest"
import { type CommandOutcome, join } from "../../../src/internal/commands/outcome.ts"

it("a retried command is committed if any attempt committed, and otherwise unknown if any attempt is unknown", () => {
  const outcomes: ReadonlyArray<CommandOutcome> = ["DidNotHappen", "MayHaveHappened", "Happened"]
  const joined = outcomes.map((left) => outcomes.map((right) => outcomes.indexOf(join(left, right))))
  assert.deepStrictEqual(joined, [[0, 1, 2], [1, 1, 2], [2, 2, 2]])
})
