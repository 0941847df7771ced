/** Decodes the outcomes in a response with the client's own version of the schemas. */
import * as Effect from "effect/Effect"
import { Busy, Unknown } from "../../../RaftError.ts"
import { messageOf } from "../../reporting/defects.ts"
import type { Change } from "../../service/definition/changeStream.ts"
import type { Call, Change as EncodedChange, Outcome } from "../protocol/clientMessages.ts"
import type { Operation } from "../protocol/payloadCodecs.ts"

/** Creates an outcome decoder, which throws if the outcome does not match the schema. */
export const decoder = ({ error, success }: Operation) => (outcome: Outcome): Outcome => {
  if ("ok" in outcome) return { ok: success.decode(outcome.ok) }
  if (!("refused" in outcome)) return outcome
  if (error === undefined) throw new TypeError("the handler returned an error, but this version declares no errors")
  return { refused: error.decode(outcome.refused) }
}

/** Decodes an outcome. A mismatch becomes `absent`, because another member may run a compatible version. */
export const readWith = (decode: (outcome: Outcome) => Outcome, outcome: Outcome): Outcome => {
  try {
    return decode(outcome)
  } catch (error) {
    return {
      absent: `the members run a different version whose response does not match the schema: ${messageOf(error)}`
    }
  }
}

/** The error for a call that some member's version does not support. */
export const busyFor = (reason: string, retryAfter = 1000): Busy =>
  new Busy({ kind: "Unsupported", retryAfter, reason })

/** Returns the reply, or fails with the declared error. */
export const resultOf = (outcome: Outcome): Effect.Effect<unknown, unknown> => {
  if ("ok" in outcome) return Effect.succeed(outcome.ok)
  if ("refused" in outcome) return Effect.fail(outcome.refused)
  if ("died" in outcome) return Effect.die(new Error(outcome.died))
  // In every version, `busy` means that some member does not support the command.
  if ("busy" in outcome) return Effect.fail(busyFor(outcome.reason, outcome.busy))
  if ("absent" in outcome) return Effect.fail(busyFor(outcome.absent))
  return Effect.fail(new Unknown({ position: undefined }))
}

/** Like `resultOf`, for a command. An undecodable reply becomes `Unknown`, because the command has already run. */
export const resultOfCommand = (
  { call: [, tag], read }: { readonly call: Call; readonly read: (outcome: Outcome) => Outcome },
  outcome: Outcome
): Effect.Effect<unknown, unknown> => {
  try {
    return resultOf(read(outcome))
  } catch (error) {
    const what = "refused" in outcome
      ? "failed with an error that this version cannot decode"
      : "was applied, but this version cannot decode the reply"
    return Effect.fail(new Unknown({ position: undefined, reason: `${tag} ${what}: ${messageOf(error)}` }))
  }
}

/** Decodes a change, or returns `Missed` if this version cannot decode it. */
export const changeOf = (commands: ReadonlyMap<string, Operation>, change: EncodedChange): Change => {
  if (change._tag === "Due" && change.queue !== undefined) return { ...change, _tag: "Outbox", queue: change.queue }
  if (change._tag === "Due" && change.expired !== undefined) {
    return { _tag: "Expired", ...change.expired, at: change.at, now: change.now }
  }
  if (change._tag !== "Applied") return change
  const { at, payload, reply, tag } = change
  try {
    const operation = commands.get(tag)
    if (operation !== undefined) {
      return { ...change, payload: operation.payload.decode(payload), reply: operation.success.decode(reply) }
    }
  } catch {
    // The members run a different version; treat this like an unknown command.
  }
  return { _tag: "Missed", at }
}
