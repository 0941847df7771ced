/** Parses the JSON strings stored in `Mailboxes`. They need no validation, because this package wrote them. */
import type { EntityAddress } from "effect/cluster/EntityAddress"
import type * as Envelope from "effect/cluster/Envelope"
import type * as Reply from "effect/cluster/Reply"
import * as Option from "effect/Option"
import { shardOf } from "./encodeEnvelopes.ts"
import type { StoredMessage } from "./readHandlers.ts"

export const readReply = (text: string): Reply.Encoded => JSON.parse(text)

export const readRequest = (text: string): Envelope.PartialRequestEncoded => {
  // Strip `sender`, which `toSave` added to Effect's envelope.
  const { sender: _, ...envelope } = JSON.parse(text)
  return envelope
}

const readEnvelope = (text: string): Envelope.Encoded => JSON.parse(text)

export const readMessages = (messages: ReadonlyArray<StoredMessage>) =>
  messages.map(({ last, place, text }) => ({
    place,
    envelope: readEnvelope(text),
    lastSentReply: Option.map(Option.fromNullOr(last), readReply)
  }))

export const addressOf = ({ entityId, entityType, shardId }: EntityAddress | Envelope.Encoded["address"]) => ({
  shard: shardOf(shardId),
  type: entityType,
  entity: entityId
})
