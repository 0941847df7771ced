/**
 * The round trip of the whole state at the log entry that enables normalization.
 *
 * Its codec may drop a field of a union, and must keep doing so. The snapshots of older versions drop the same field.
 * If the codec kept the field, members that restored such a snapshot would differ permanently from the other members.
 */
import * as Effect from "effect/Effect"
import type { Codecs } from "../codec/codecs.ts"
import { LostField } from "../codec/losslessCodec.ts"
import { isExhaustion } from "../resourceErrors.ts"
import { type Conversion, legacyConversion } from "../snapshot/partCodec.ts"
import { roundTrip, type StateCodec } from "../upgrade/stateMigrations.ts"
import { fieldCapability, unionCapability, valueCapability } from "./stateRule.ts"

/** Selects the codec of the oldest version that can apply an entry with these capabilities. */
export const conversionFor = ({ hasAmbiguousUnion }: Codecs, agreed: ReadonlyArray<string>): Conversion => {
  if (agreed.includes(valueCapability)) return legacyConversion
  // Decide by the capabilities first, because the schemas may have gained a union since the entry was logged. Every
  // version that has `fieldCapability` also has the `frozen` codec.
  if (agreed.includes(fieldCapability) || agreed.includes(unionCapability)) return "frozen"
  return hasAmbiguousUnion ? "original" : "frozen"
}

/** Consumes chunks, and yields to other fibers after each one. */
const reduce = Effect.fnUntraced(
  function*<A>(chunks: Iterable<Uint8Array>, zero: A, add: (sum: A, chunk: Uint8Array) => A) {
    let sum = zero
    for (const chunk of chunks) {
      sum = add(sum, chunk)
      yield* Effect.yieldNow
    }
    return sum
  }
)

const sizeOf = (chunks: Iterable<Uint8Array>) => reduce(chunks, 0, (size, { length }) => size + length)

/** The state codec wraps the errors of its encoder. */
const isLoss = (error: unknown): boolean => error instanceof LostField || error instanceof Error && isLoss(error.cause)

/**
 * Whether `conversion` drops a declared field. The `checked` variant keeps such a field or throws `LostField`. This
 * test misses some losses, but must not change, because log replay depends on its result.
 */
export const dropsField = Effect.fnUntraced(
  function*(codecs: Codecs, { encode }: StateCodec, state: unknown, conversion: Conversion) {
    if (!codecs.isAmbiguous && !codecs.hasUnstableValues) return false
    return (yield* sizeOf(encode(state, conversion))) < (yield* sizeOf(encode(state, "checked")))
  },
  // The round trip itself reports a state that cannot be encoded.
  Effect.catchDefect((defect) => isExhaustion(defect) ? Effect.die(defect) : Effect.succeed(isLoss(defect)))
)

/** Never fails, because a warning must not change the outcome of a log entry or snapshot. */
const findLoss = Effect.fnUntraced(
  function*({ searchLoss }: StateCodec, state: unknown, conversion: Conversion) {
    for (const lost of searchLoss(state, conversion)) {
      if (lost !== undefined) return `Cause: a snapshot of ${lost}`
      yield* Effect.yieldNow
    }
    return undefined
  },
  Effect.catchDefect(() => Effect.undefined)
)

/** Logs `event` with the path of the first field that `conversion` drops. `drops` is the result of `dropsField`. */
export const warnOfLoss = Effect.fnUntraced(
  function*(event: string, snapshots: StateCodec, state: unknown, conversion: Conversion, drops: boolean) {
    const lost = yield* findLoss(snapshots, state, conversion)
    if (lost === undefined && !drops) return
    yield* Effect.logWarning(`${event}. ${lost ?? "Check the values of untagged unions and error classes"}`)
  }
)

export const droppedField =
  "enabling normalization dropped a field from the state, as the snapshots of older versions do"

/** Whether older versions can restore a `checked` snapshot of a state, with the same hash under the legacy rule. */
const keepsHash = Effect.fnUntraced(
  function*({ encode, keep, read }: StateCodec, state: unknown) {
    function* hashRestored() {
      yield* keep(yield* roundTrip(encode(state, "checked"), (source) => read(source, "portable")), "legacy").bytes()
    }
    const textOf = (hash: Iterable<Uint8Array>) => reduce(hash, "", (text, chunk) => text + chunk.join())
    return (yield* textOf(hashRestored())) === (yield* textOf(keep(state, "legacy").bytes()))
  },
  Effect.catchDefect((defect) => isExhaustion(defect) ? Effect.die(defect) : Effect.succeed(false))
)

/**
 * Selects the codec for a snapshot under the legacy rule, and warns if a field is at risk. The snapshot keeps every
 * field if two conditions hold. Older versions must be able to restore it. A member that restores it must also match a
 * running member, both in its hash and in its first round trip.
 */
export const legacySnapshotConversion = Effect.fnUntraced(
  function*(codecs: Codecs, snapshots: StateCodec, state: unknown): Effect.fn.Return<Conversion> {
    const drops = yield* dropsField(codecs, snapshots, state, legacyConversion)
    const keepsField = drops && (yield* keepsHash(snapshots, state))
    const risk = keepsField
      ? "a field of an untagged union will be lost when normalization starts or an older version takes a snapshot"
      : "a snapshot dropped a field, because normalization is disabled. A restart loses the field"
    yield* warnOfLoss(risk, snapshots, state, legacyConversion, drops)
    return keepsField ? "checked" : legacyConversion
  }
)
