/** Effect Cluster requests and replies for `MessageStorageTest`. */
import * as DeliverAt from "effect/cluster/DeliverAt"
import * as EntityAddress from "effect/cluster/EntityAddress"
import * as EntityId from "effect/cluster/EntityId"
import * as EntityType from "effect/cluster/EntityType"
import * as Envelope from "effect/cluster/Envelope"
import * as Message from "effect/cluster/Message"
import { MessageStorage } from "effect/cluster/MessageStorage"
import * as Reply from "effect/cluster/Reply"
import * as ShardId from "effect/cluster/ShardId"
import * as Snowflake from "effect/cluster/Snowflake"
import * as Context from "effect/Context"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Headers from "effect/http/Headers"
import * as Option from "effect/Option"
import * as PrimaryKey from "effect/PrimaryKey"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcSchema from "effect/rpc/RpcSchema"
import * as Schema from "effect/Schema"
import { caseWith } from "../storeSuite.ts"

class Keyed extends Schema.Class<Keyed>("Keyed")({ key: Schema.String, deliverAt: Schema.Finite }) {
  [PrimaryKey.symbol](): string {
    return this.key
  }
  [DeliverAt.symbol](): DateTime.DateTime {
    return DateTime.makeUnsafe(this.deliverAt)
  }
}

const Plain = Rpc.make("Plain", { payload: { value: Schema.Int }, success: Schema.Int })
const WithKey = Rpc.make("WithKey", { payload: Keyed, success: Schema.Int })
const Many = Rpc.make("Many", { success: RpcSchema.Stream(Schema.Int, Schema.Never) })

/** Returns the address of an entity from its type, name and shard number. */
export const address = (type: string, name: string, shard = 1): EntityAddress.EntityAddress =>
  EntityAddress.make({
    entityType: EntityType.make(type),
    entityId: EntityId.make(name),
    shardId: ShardId.make("default", shard)
  })

const outgoing = <R extends Rpc.Any>(
  rpc: R,
  envelope: Envelope.Request<R>,
  context: Context.Context<Rpc.Services<R>>
) =>
  new Message.OutgoingRequest({
    envelope,
    context,
    rpc,
    lastReceivedReply: Option.none(),
    respond: () => Effect.void,
    annotations: Context.empty()
  })

/** A factory for requests and replies with new IDs. */
export const make = Effect.map(Snowflake.makeGenerator, (ids) => {
  const next = () => ids.nextUnsafe()
  const common = (to: EntityAddress.EntityAddress) => ({ requestId: next(), address: to, headers: Headers.empty })
  return {
    next,
    plain: (to: EntityAddress.EntityAddress, value = 0) =>
      outgoing(
        Plain,
        Envelope.makeRequest<typeof Plain>({ ...common(to), tag: "Plain", payload: { value } }),
        Context.empty()
      ),
    keyed: (to: EntityAddress.EntityAddress, key: string, deliverAt = 0) =>
      outgoing(
        WithKey,
        Envelope.makeRequest<typeof WithKey>({ ...common(to), tag: "WithKey", payload: new Keyed({ key, deliverAt }) }),
        Context.empty()
      ),
    many: (to: EntityAddress.EntityAddress) =>
      outgoing(
        Many,
        Envelope.makeRequest<typeof Many>({ ...common(to), tag: "Many", payload: undefined }),
        Context.empty()
      ),
    exit: (requestId: Snowflake.Snowflake, value = 0) =>
      new Reply.ReplyWithContext<typeof Plain>({
        reply: new Reply.WithExit({ requestId, id: next(), exit: Exit.succeed(value) }),
        context: Context.empty(),
        rpc: Plain
      }),
    chunk: (requestId: Snowflake.Snowflake, sequence: number) =>
      new Reply.ReplyWithContext<typeof Many>({
        reply: new Reply.Chunk({ requestId, id: next(), sequence, values: [sequence] }),
        context: Context.empty(),
        rpc: Many
      }),
    ack: (to: EntityAddress.EntityAddress, requestId: Snowflake.Snowflake, replyId: Snowflake.Snowflake) =>
      new Message.OutgoingEnvelope({
        envelope: new Envelope.AckChunk({ id: next(), address: to, requestId, replyId }),
        rpc: Many
      }),
    interrupt: (to: EntityAddress.EntityAddress, requestId: Snowflake.Snowflake) =>
      Message.OutgoingEnvelope.interrupt({ address: to, id: next(), requestId })
  }
})

export const storeCase = caseWith(Effect.all({ storage: MessageStorage, fixtures: make }))
