/** Fails a case for a mistake that a node at feature level 5 refuses, or only logs. */
import { assert } from "@effect/vitest"
import type * as SealedHandlers from "effect-raft/integration/SealedHandlers"

export const expectNoMistake = (index: number, found: SealedHandlers.Found | undefined): void => {
  if (found !== undefined) assert.fail(`entry ${index}: ${found.message}`)
}
