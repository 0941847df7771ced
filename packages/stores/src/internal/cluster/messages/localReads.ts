/**
 * Lets the local runner read new requests without a round trip to the leader. Tracks each request that a local caller
 * waits for, until the runner reads it.
 *
 * A runner normally reads through the leader so that it misses no message. A request that this process stored is
 * already on the local node, so the runner reads it there first. The runner then reads through the leader as well,
 * because other processes may have stored messages just before.
 */
import * as EntityAddress from "effect/cluster/EntityAddress"
import * as EntityId from "effect/cluster/EntityId"
import * as EntityType from "effect/cluster/EntityType"
import * as Envelope from "effect/cluster/Envelope"
import * as Message from "effect/cluster/Message"
import * as ShardId from "effect/cluster/ShardId"
import { Sharding } from "effect/cluster/Sharding"
import type { Snowflake } from "effect/cluster/Snowflake"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type * as Rpc from "effect/rpc/Rpc"
import type { LocalRunner } from "../runners/localRunner.ts"

type Request = Pick<Message.OutgoingRequest<Rpc.Any> | Message.IncomingRequest<Rpc.Any>, "_tag" | "envelope">
type Messages = ReadonlyArray<{ readonly envelope: Envelope.Encoded }>

type StoredBy = "none" | "others" | "this process"

export class LocalReads {
  /** Which process stored each request, if any. */
  private readonly requests = new Map<string, StoredBy>()
  /** Request counts by `StoredBy`, to avoid scanning thousands of `requests` on each read. */
  private readonly counts: Record<StoredBy, number> = { none: 0, others: 0, "this process": 0 }
  private readonly self: Pick<LocalRunner["Service"], "sharding">

  constructor(self: Pick<LocalRunner["Service"], "sharding">) {
    this.self = self
  }

  private track(id: string, storedBy: StoredBy | undefined): void {
    const before = this.requests.get(id)
    if (before !== undefined) this.counts[before]--
    this.requests.delete(id)
    if (storedBy === undefined) return
    this.requests.set(id, storedBy)
    this.counts[storedBy]++
  }

  /**
   * Tracks the request while `waiting` runs. An `IncomingRequest` comes from another process, which has already stored
   * it.
   */
  whileWaiting<A, E>({ _tag, envelope }: Request, waiting: Effect.Effect<A, E>): Effect.Effect<A, E> {
    const id = String(envelope.requestId)
    return Effect.flatMap(Effect.serviceOption(Sharding), (sharding) => {
      // Prefer an incoming request's `Sharding`, which is the local runner's. A local caller may have a different one.
      if (_tag === "IncomingRequest" || this.self.sharding === undefined) {
        this.self.sharding = Option.getOrUndefined(sharding)
      }
      this.track(id, _tag === "IncomingRequest" ? "others" : "none")
      // Untested: this cleanup only frees memory.
      return Effect.ensuring(waiting, Effect.sync(() => this.track(id, undefined)))
    })
  }

  /** Captures `Sharding` from an entity's context, which works even if no local caller is waiting for a reply. */
  readonly findRunner: Effect.Effect<void> = Effect.suspend(() =>
    this.self.sharding !== undefined ? Effect.void : Effect.map(Effect.serviceOption(Sharding), (sharding) => {
      this.self.sharding = Option.getOrUndefined(sharding)
    })
  )

  /** Records that this process stored a request. */
  stored(id: string): void {
    if (this.requests.has(id)) this.track(id, "this process")
  }

  /** Whether any tracked request was stored by this process. */
  get hasStoredHere(): boolean {
    return this.self.sharding !== undefined && this.counts["this process"] > 0
  }

  /** Whether `messages` includes all tracked requests, ignoring requests that are not stored yet. */
  areAllIn(messages: Messages): boolean {
    const found = new Set(messages.map(({ envelope }) => envelope.requestId))
    const stored = Array.from(found).filter((id) => (this.requests.get(id) ?? "none") !== "none")
    return stored.length === this.counts.others + this.counts["this process"]
  }

  /** Stops tracking the messages that the runner has read. */
  markRead(messages: Messages): void {
    for (const { envelope } of messages) this.track(envelope.requestId, undefined)
  }

  /** Interrupts the handler of a request that already has an exit. */
  interrupt(requestId: Snowflake, { entityId, entityType, shardId }: Envelope.Encoded["address"]): Effect.Effect<void> {
    const address = EntityAddress.make({
      entityId: EntityId.make(entityId),
      entityType: EntityType.make(entityType),
      shardId: ShardId.make(shardId.group, shardId.id)
    })
    const envelope = new Envelope.Interrupt({ id: requestId, address, requestId })
    return Effect.ignore(this.self.sharding?.send(new Message.IncomingEnvelope({ envelope })) ?? Effect.void)
  }

  /** Makes the runner poll storage again. */
  readonly readAgain: Effect.Effect<void> = Effect.suspend(() => this.self.sharding?.pollStorage ?? Effect.void)
}
