/** Converts Effect's envelopes and replies to their stored form. */
import type * as Envelope from "effect/cluster/Envelope"
import type * as Reply from "effect/cluster/Reply"
import * as Snowflake from "effect/cluster/Snowflake"
import type { Payload } from "./mailboxesApi.ts"
import { isOfCronJob, isOfWorkflow, isRun, parentKey } from "./workflows.ts"

export const shardOf = ({ group, id }: Envelope.Encoded["address"]["shardId"]): string => `${group}:${id}`

/** Whether a request starts new work, as opposed to continuing a workflow or cron job. */
export const isNewWork = ({ address, payload, tag }: Envelope.PartialRequestEncoded): boolean => {
  const target = { type: address.entityType, tag }
  if (isOfCronJob(target)) return false
  if (!isOfWorkflow(target)) return true
  const isChild = typeof payload === "object" && payload !== null && parentKey in payload
  return isRun(target) && !isChild
}

export const toSave = (
  envelope: Envelope.PartialRequestEncoded,
  { deliverAt, maxRequests, primaryKey, sender }: {
    readonly primaryKey: string | null
    readonly deliverAt: number | null
    readonly maxRequests: number
    /**
     * The sending process. Without it, another process's request with the same ID and content would look like a retry.
     */
    readonly sender: string
  }
): Payload<"Save"> => ({
  id: envelope.requestId,
  text: JSON.stringify({ ...envelope, sender }),
  type: envelope.address.entityType,
  entity: envelope.address.entityId,
  tag: envelope.tag,
  shard: shardOf(envelope.address.shardId),
  key: primaryKey,
  deliverAt: deliverAt ?? 0,
  limit: isNewWork(envelope) && Number.isFinite(maxRequests) ? maxRequests : null
})

export const toNote = (envelope: Exclude<Envelope.Encoded, Envelope.PartialRequestEncoded>): Payload<"Note"> => ({
  id: envelope.id,
  request: envelope.requestId,
  text: JSON.stringify(envelope),
  reply: envelope._tag === "AckChunk" ? envelope.replyId : null
})

/** Whether a reply is final. A suspended workflow replies with an exit, but will reply again after it resumes. */
export const isFinal = (reply: Reply.Encoded): boolean => {
  if (reply._tag !== "WithExit" || reply.exit._tag !== "Success") return true
  const { value } = reply.exit
  return !(typeof value === "object" && value !== null && "_tag" in value && value._tag === "Suspended")
}

export const toReply = (reply: Reply.Encoded): Payload<"Reply">["replies"][number] => ({
  id: reply.id,
  request: reply.requestId,
  text: JSON.stringify(reply),
  sequence: reply._tag === "Chunk" ? reply.sequence : null,
  at: Snowflake.timestamp(Snowflake.Snowflake(reply.id)),
  isFinal: isFinal(reply)
})
