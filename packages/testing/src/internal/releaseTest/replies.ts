/** Compares the replies of two versions, as a client of the old version receives them. */
import type { Description } from "effect-raft/Replicated"
import { CommandFailed } from "effect-raft/StateMachine"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"

/** Whether a reply is neither a declared error nor a defect. */
export const isSuccess = (version: Description, reply: unknown): boolean =>
  !(reply instanceof CommandFailed) && version.isError?.(reply) !== true

/** Names the kind of a reply: a declared error's tag or text, or else the empty string. */
export const kindOf = (version: Description, reply: unknown): string => {
  if (!version.isError?.(reply)) return ""
  const kind = Predicate.hasProperty(reply.error, "_tag") ? reply.error._tag : reply.error
  return typeof kind === "string" ? kind : "error"
}

/** Formats a reply of `source` without the fields that `client` lacks. Returns undefined if the reply is invalid. */
const format = (name: string, reply: unknown, source: Description, client: Description): string | undefined => {
  if (reply instanceof CommandFailed) return "a defect"
  const [kind, value] = source.isError?.(reply) ? ["error", reply.error] as const : ["success", reply] as const
  const codecOf = ({ commands }: Description) => Schema.toCodecJson(commands?.[name]?.[kind] ?? Schema.Never)
  const json = Schema.encodeUnknownOption(codecOf(source))(value)
  if (Option.isNone(json)) return undefined
  const codec = codecOf(client)
  const received = Option.flatMap(Schema.decodeUnknownOption(codec)(json.value), Schema.encodeUnknownOption(codec))
  return `${kind === "error" ? "the error " : ""}${JSON.stringify(Option.getOrElse(received, () => json.value))}`
}

/** Returns both replies to the command `name` as text, if they differ. */
export const difference = (
  name: string,
  [before, oldReply]: readonly [Description, unknown],
  [after, newReply]: readonly [Description, unknown]
): readonly [after: string, before: string] | undefined => {
  // A queue's reply only repeats items of the state, and follows their migration.
  if (after.commands?.[name]?.queue !== undefined) return undefined
  const next = format(name, newReply, after, before)
  const old = format(name, oldReply, before, before)
  return next === undefined || old === undefined || next === old ? undefined : [next, old]
}
