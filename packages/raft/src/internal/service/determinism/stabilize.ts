/**
 * Encodes and decodes a state repeatedly, until the round trip no longer changes it. An initial state may need this.
 *
 * One round trip may not suffice: a price of 0.58 that is stored as `Math.floor(100 * price)` is restored as 0.57, and
 * then as 0.56. A member that restored a snapshot would be one round trip ahead of the other members.
 */
import type { Codecs } from "../codec/codecs.ts"
import { isExhaustion } from "../resourceErrors.ts"
import type { Conversion } from "../snapshot/partCodec.ts"
import { roundTrip, type StateCodec } from "../upgrade/stateMigrations.ts"
import { Rejection } from "./stateRule.ts"

const maxRoundTrips = 16

/**
 * The rule that a stable state must pass. `typed` is `normalize` with the test of `typeCapability`, and `exact` is
 * `normalize` with the tests of `fieldCapability` and `valueCapability`.
 */
export type StableRule = "normalize" | "tagged" | "typed" | "exact"

/** Returns a state as a snapshot restores it. */
export const restored = ({ encode, read }: StateCodec, state: unknown, conversion?: Conversion): unknown => {
  const steps = roundTrip(encode(state, conversion), (source) => read(source, conversion))
  for (let step = steps.next();; step = steps.next()) if (step.done === true) return step.value
}

/**
 * Round-trips a state until it passes `rule`. Returns the original state if it cannot be encoded, or if it still
 * changes after `maxRoundTrips`. With `keepsFields`, a state that passes the tests of `fieldCapability` counts as
 * stable. The older tests may drop fields of that state.
 */
export const stabilize = (
  { hasUnstableValues, hasVoidMember, rules }: Pick<Codecs, "hasUnstableValues" | "hasVoidMember" | "rules">,
  snapshots: StateCodec,
  state: unknown,
  rule: StableRule = "normalize",
  keepsFields = false
): unknown => {
  // Skip the `typed` pass unless a union has `Schema.Void`. Normalization has already converted all other types, and
  // visiting a large state blocks the event loop.
  if (rule === "typed" && !hasVoidMember) return state
  if (rule === "exact" && !hasUnstableValues) return state
  const accept = rule === "tagged" ? rules.tagged : rules.normalize
  const tests = { invalid: undefined, checksTypes: rule === "typed" || undefined, checksValues: rule === "exact" }
  const variants = rule === "exact" ? [true] : keepsFields ? [true, false] : [false]
  try {
    for (let count = 0, current = state; count <= maxRoundTrips; count++) {
      for (const variant of variants) {
        try {
          return accept(undefined, current, { ...tests, keepsFields: variant })
        } catch (error) {
          if (!Rejection.is(error)) throw error
        }
      }
      // Older versions apply the other rules with the `frozen` codec, and replay must match them.
      current = restored(snapshots, current, rule === "exact" ? "tolerant" : "frozen")
    }
  } catch (error) {
    if (isExhaustion(error)) throw error
  }
  return state
}
