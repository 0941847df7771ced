/**
 * The round trip of the whole state at the log entry that enables normalization.
 *
 * Its codec may drop a field of a union, and must keep doing so. The snapshots of older versions drop the same field,
 * so members that restored such a snapshot would otherwise differ permanently from the other members.
 */
import * as Effect from "effect/Effect"
import type { Codecs } from "../codec/codecs.ts"
import { LostField } from "../codec/losslessCodec.ts"
import { isExhaustion } from "../resourceErrors.ts"
import { type Conversion, legacyConversion } from "../snapshot/partCodec.ts"
import type { StateCodec } from "../upgrade/stateMigrations.ts"
import { unionCapability, valueCapability } from "./stateRule.ts"

/** Selects the codec of the oldest version that can apply an entry with these capabilities. */
export const conversionFor = ({ hasAmbiguousUnion }: Codecs, agreed: ReadonlyArray<string>): Conversion => {
  if (agreed.includes(valueCapability)) return legacyConversion
  return hasAmbiguousUnion && !agreed.includes(unionCapability) ? "original" : "frozen"
}

const sizeOf = Effect.fnUntraced(function*(chunks: Iterable<Uint8Array>) {
  let size = 0
  for (const chunk of chunks) {
    size += chunk.length
    yield* Effect.yieldNow
  }
  return size
})

/** The state codec wraps the errors of its encoder. */
const isLoss = (error: unknown): boolean => error instanceof LostField || error instanceof Error && isLoss(error.cause)

/** Whether `conversion` drops a declared field. The `checked` variant keeps such a field or throws `LostField`. */
export const dropsField = Effect.fnUntraced(
  function*(codecs: Codecs, { encode }: StateCodec, state: unknown, conversion: Conversion) {
    if (!codecs.isAmbiguous && !codecs.hasUnstableValues) return false
    return (yield* sizeOf(encode(state, conversion))) < (yield* sizeOf(encode(state, "checked")))
  },
  // The round trip itself reports a state that cannot be encoded.
  Effect.catchDefect((defect) => isExhaustion(defect) ? Effect.die(defect) : Effect.succeed(isLoss(defect)))
)

export const droppedField = "enabling normalization dropped a field from the state, as the snapshots of older " +
  "versions do. Check the values of untagged unions and error classes"

export const droppedFromSnapshot = "a snapshot dropped a field of an untagged union, because normalization is " +
  "disabled. A restart loses the field. Add tags to the union's members"
