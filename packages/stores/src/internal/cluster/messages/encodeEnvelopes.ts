/** Puts Effect's envelopes and replies into the form in which the cluster stores them. */
import type * as Envelope from "effect/cluster/Envelope"
import type * as Reply from "effect/cluster/Reply"
import * as Snowflake from "effect/cluster/Snowflake"
import type { Payload } from "../service/mailboxesApi.ts"
import { isOfCronJob, isOfWorkflow, isRun } from "../service/workflows.ts"

export const shardOf = ({ group, id }: Envelope.Encoded["address"]["shardId"]): string => `${group}:${id}`

/** A child of a workflow names its parent in this field of its payload. */
const parent = "~effect/cluster/ClusterWorkflowEngine/payloadParentKey"

/** Whether a request begins something new. All others belong to workflows and cron jobs that are under way. */
export const isNewWork = ({ address, payload, tag }: Envelope.PartialRequestEncoded): boolean => {
  const called = { type: address.entityType, tag }
  if (isOfCronJob(called)) return false
  if (!isOfWorkflow(called)) return true
  const isChild = typeof payload === "object" && payload !== null && parent in payload
  return isRun(called) && !isChild
}

export const toSave = (
  envelope: Envelope.PartialRequestEncoded,
  { deliverAt, maxRequests, primaryKey, sender }: {
    readonly primaryKey: string | null
    readonly deliverAt: number | null
    readonly maxRequests: number
    /** The process that sends the request. Another one may send the same request under the same id. */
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

/** A workflow that waits for something has ended its run for now. That reply is not its last one. */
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
