import { assert, it } from "@effect/vitest"
import { type CommandOutcome, join } from "../src/internal/commands/outcome.ts"

it("one attempt that has happened is enough, and one in doubt leaves the command in doubt", () => {
  const fates: ReadonlyArray<CommandOutcome> = ["DidNotHappen", "MayHaveHappened", "Happened"]
  const joined = fates.map((left) => fates.map((right) => fates.indexOf(join(left, right))))
  assert.deepStrictEqual(joined, [[0, 1, 2], [1, 1, 2], [2, 2, 2]])
})
