/** Reads what members have answered, with the schemas of the client's own release. */
import * as Effect from "effect/Effect"
import { Busy, Unknown } from "../../../RaftError.ts"
import { messageOf } from "../../primitives/defects.ts"
import type { Change } from "../../service/watch/changeStream.ts"
import type { Call, Change as EncodedChange, Outcome } from "../protocol/clientMessages.ts"
import type { Operation } from "../protocol/payloadCodecs.ts"

/** Makes the function that decodes an outcome. It throws if the outcome does not fit. */
export const decoder = ({ error, success }: Operation) => (outcome: Outcome): Outcome => {
  if ("ok" in outcome) return { ok: success.decode(outcome.ok) }
  return "refused" in outcome ? { refused: error?.decode(outcome.refused) } : outcome
}

/** Decodes an outcome. If it does not fit, another member may run a release whose answer does. */
export const readWith = (decode: (outcome: Outcome) => Outcome, outcome: Outcome): Outcome => {
  try {
    return decode(outcome)
  } catch (error) {
    return { absent: `the members run another release, whose answer does not fit: ${messageOf(error)}` }
  }
}

/** Members of another release stand in the way. */
export const busyFor = (reason: string): Busy => new Busy({ retryAfter: 1000, reason })

/** Returns the reply, or fails with the command's own error. */
export const resultOf = (outcome: Outcome): Effect.Effect<unknown, unknown> => {
  if ("ok" in outcome) return Effect.succeed(outcome.ok)
  if ("refused" in outcome) return Effect.fail(outcome.refused)
  if ("died" in outcome) return Effect.die(new Error(outcome.died))
  if ("busy" in outcome) return Effect.fail(new Busy({ retryAfter: outcome.busy, reason: outcome.reason }))
  if ("absent" in outcome) return Effect.fail(busyFor(outcome.absent))
  return Effect.fail(new Unknown({ position: undefined }))
}

/** As `resultOf`, for a command. It took effect, also if this release cannot read the reply. */
export const resultOfCommand = (
  { call: [, tag], read }: { readonly call: Call; readonly read: (outcome: Outcome) => Outcome },
  outcome: Outcome
): Effect.Effect<unknown, unknown> => {
  try {
    return resultOf(read(outcome))
  } catch (error) {
    const reason = `${tag} took effect, but this release cannot read the reply of the members: ${messageOf(error)}`
    return Effect.fail(new Unknown({ position: undefined, reason }))
  }
}

/** A change that this release cannot read is one that its reader has missed. */
export const changeOf = (commands: ReadonlyMap<string, Operation>, change: EncodedChange): Change => {
  if (change._tag !== "Applied") return change
  const { at, payload, reply, tag } = change
  try {
    const operation = commands.get(tag)
    if (operation !== undefined) {
      return { ...change, payload: operation.payload.decode(payload), reply: operation.success.decode(reply) }
    }
  } catch {
    // The members run another release, as without the command.
  }
  return { _tag: "Missed", at }
}
