/** Recognizes a call that fails in the new release because a check of the state's schema has become tighter. */
import type { Handler } from "./finding.ts"
import { newestIn } from "./handlers.ts"
import { inChange } from "./invalidChanges.ts"
import type { ServicePair, States } from "./servicePair.ts"

export interface Tightened {
  readonly _tag: "CheckTightened" | "CheckTooEarly"
  readonly reason: string
}

/** Both releases have run the call, from the states `before`. */
export const find = (pair: ServicePair, before: States, handler: Handler): Tightened | undefined => {
  const { next, old } = pair
  if (!next.isSealed) return undefined
  const expected = pair.expectedAfter(before)
  const invalid = inChange(next.service, before[1], expected)
  if (invalid === undefined) return undefined
  const isCurrent = invalid.cause === "InvalidState" && newestIn(old, handler) === handler.version
  return { _tag: isCurrent ? "CheckTightened" : "CheckTooEarly", reason: invalid.reason }
}
