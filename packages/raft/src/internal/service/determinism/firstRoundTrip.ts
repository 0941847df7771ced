/**
 * The round trip of the whole state at the log entry that enables normalization.
 *
 * Its codec may drop a field of a union, and must keep doing so. The snapshots of older versions drop the same field,
 * so members that restored such a snapshot would otherwise differ permanently from the other members.
 */
import * as Effect from "effect/Effect"
import type { Codecs } from "../codec/codecs.ts"
import { isExhaustion } from "../resourceErrors.ts"
import type { Conversion } from "../snapshot/partCodec.ts"
import type { StateCodec } from "../upgrade/stateMigrations.ts"
import { unionCapability, valueCapability } from "./stateRule.ts"

/** Selects the codec of the oldest version that can apply an entry with these capabilities. */
export const conversionFor = ({ hasAmbiguousUnion }: Codecs, agreed: ReadonlyArray<string>): Conversion => {
  if (agreed.includes(valueCapability)) return "exact"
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

/** Whether `conversion` drops a field that a snapshot keeps. */
export const dropsField = Effect.fnUntraced(
  function*(codecs: Codecs, { encode }: StateCodec, state: unknown, conversion: Conversion) {
    if (!codecs.isAmbiguous && !codecs.hasUnstableValues) return false
    return (yield* sizeOf(encode(state, conversion))) < (yield* sizeOf(encode(state, "tolerant")))
  },
  // The round trip itself reports a state that cannot be encoded.
  Effect.catchDefect((defect) => isExhaustion(defect) ? Effect.die(defect) : Effect.succeed(false))
)

export const droppedField = "enabling normalization dropped a field from the state, as the snapshots of older " +
  "versions do. Check the values of untagged unions and error classes"
