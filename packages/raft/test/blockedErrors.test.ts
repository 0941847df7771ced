/** Tests that a node which has stopped applying entries does not ask callers to wait for it. */
import { assert, it } from "@effect/vitest"
import { errorOf } from "../src/internal/commands/commandResult.ts"

it.each(["DidNotHappen", "MayHaveHappened"] as const)("a command that timed out on a blocked node: %s", (outcome) => {
  const { message } = errorOf({ outcome, position: undefined, isBehind: true, isBlocked: true })
  assert.match(message, /has stopped applying its log/)
  assert.notMatch(message, /try again|still/)
})
