/**
 * Encodes a Raft message and its entries as a Maelstrom body: the message as JSON, the entries as base64.
 *
 * Nothing is sent twice: indexes and terms are only in the message, and membership changes only in the entries. The
 * decoder checks that the message is consistent and that the entries match it.
 */
import { Option, Schema } from "effect"
import { Message } from "effect-raft/engine"
import { type Entries, isWellFormed, memberships } from "effect-raft/Entries"
import * as MembershipCodec from "effect-raft/MembershipCodec"
import type { Envelope } from "effect-raft/Transport"
import type { Body } from "./Message.ts"
import { Count, RaftMessage } from "./RaftMessage.ts"

/** The concatenated entries, and the end offset of each. */
const EncodedEntries = Schema.Struct({ ends: Schema.Array(Count), bytes: Schema.Uint8ArrayFromBase64 })

const Fields = Schema.Struct({
  message: RaftMessage,
  entries: Schema.optionalKey(EncodedEntries),
  chunk: Schema.optionalKey(Schema.Uint8ArrayFromBase64)
})

const encodeFields = Schema.encodeSync(Fields)
const decodeFields = Schema.decodeUnknownOption(Fields)

const toFields = (message: Envelope["message"]): RaftMessage => {
  if (message._tag === "Disowned") return { ...message, incarnation: message.incarnation ?? null }
  if (message._tag === "PreVoteReply") {
    const { membership, ...reply } = message
    return membership === undefined ? reply : { ...reply, membership: MembershipCodec.encode(membership) }
  }
  if (message._tag !== "InstallSnapshot") return message
  const { membership, ...snapshot } = message.snapshot
  return { ...message, snapshot: { ...snapshot, membership: MembershipCodec.encode(membership) } }
}

export const encode = ({ chunk, entries, message }: Envelope): Body =>
  encodeFields({
    message: toFields(message),
    ...(entries && { entries: { ends: entries.ends, bytes: entries.bytes } }),
    ...(chunk && { chunk })
  })

/** Decodes an envelope; undefined if the body is malformed or inconsistent. */
export const decode = (body: Body): Envelope | undefined => {
  const fields = Option.getOrUndefined(decodeFields(body))
  if (fields === undefined) return undefined
  const { chunk, entries, message } = fields
  if (message._tag === "InstallSnapshot") return entries === undefined ? withChunk(message, chunk) : undefined
  if (chunk !== undefined) return undefined
  if (message._tag === "Disowned" && entries === undefined) {
    return { message: { ...message, incarnation: message.incarnation ?? undefined }, entries: undefined }
  }
  if (message._tag === "AppendEntries") return withEntries(message, entries ?? { ends: [], bytes: new Uint8Array() })
  if (entries !== undefined || message._tag === "Disowned") return undefined
  return message._tag === "PreVoteReply" ? withMembership(message) : { message, entries }
}

const withMembership = (
  { membership: encoded, ...message }: Extract<RaftMessage, { readonly _tag: "PreVoteReply" }>
): Envelope | undefined => {
  if (encoded === undefined) return { message, entries: undefined }
  const membership = MembershipCodec.decode(encoded)
  return membership === undefined ? undefined : { message: { ...message, membership }, entries: undefined }
}

const withChunk = (
  message: Extract<RaftMessage, { readonly _tag: "InstallSnapshot" }>,
  chunk: Uint8Array | undefined
): Envelope | undefined => {
  const membership = MembershipCodec.decode(message.snapshot.membership)
  if (membership === undefined || (chunk?.length ?? 0) !== message.length) return undefined
  const complete = { ...message, snapshot: { ...message.snapshot, membership } }
  return Message.isConsistent(complete) ? { message: complete, entries: undefined, chunk } : undefined
}

const withEntries = (
  message: Extract<RaftMessage, { readonly _tag: "AppendEntries" }>,
  { bytes, ends }: typeof EncodedEntries.Type
): Envelope | undefined => {
  const { last, previous, runs } = message
  const entries: Entries = { first: previous.index + 1, runs, bytes, ends }
  if (ends.length !== last - previous.index || !isWellFormed(entries)) return undefined
  const found = memberships(entries)
  if (found === undefined) return undefined
  const complete = { ...message, memberships: found }
  if (!Message.isConsistent(complete)) return undefined
  return { message: complete, entries: ends.length === 0 ? undefined : entries }
}
