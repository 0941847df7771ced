/**
 * Saves the runner of this process a question to the leader. These are the requests for which callers here wait, and
 * which the runner has not read yet.
 *
 * A runner usually reads its messages from the cluster, so that none is missing. If it is woken for a request that this
 * process has stored, the own node has that request already. So the runner reads it there. Then it reads once more from
 * the cluster, because others may have stored messages just before.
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
type Letters = ReadonlyArray<{ readonly envelope: Envelope.Encoded }>

type StoredBy = "nobody" | "others" | "this process"

export class LocalReads {
  /** Who has stored each request, if anybody has. */
  private readonly requests = new Map<string, StoredBy>()
  /** How many of them each has stored. Thousands of callers may wait. */
  private readonly counts: Record<StoredBy, number> = { nobody: 0, others: 0, "this process": 0 }
  private readonly self: Pick<LocalRunner["Service"], "sharding">

  constructor(self: Pick<LocalRunner["Service"], "sharding">) {
    this.self = self
  }

  private note(id: string, storedBy: StoredBy | undefined): void {
    const before = this.requests.get(id)
    if (before !== undefined) this.counts[before]--
    this.requests.delete(id)
    if (storedBy === undefined) return
    this.requests.set(id, storedBy)
    this.counts[storedBy]++
  }

  /** Expects the request while `waiting` runs. Another process has stored it before it tells this one. */
  whileWaiting<A, E>({ _tag, envelope }: Request, waiting: Effect.Effect<A, E>): Effect.Effect<A, E> {
    const id = String(envelope.requestId)
    return Effect.flatMap(Effect.serviceOption(Sharding), (sharding) => {
      // Requests from other runners come by the own one. Callers in this process may know another one.
      if (_tag === "IncomingRequest" || this.self.sharding === undefined) {
        this.self.sharding = Option.getOrUndefined(sharding)
      }
      this.note(id, _tag === "IncomingRequest" ? "others" : "nobody")
      // Untested: what would be left behind here only takes memory.
      return Effect.ensuring(waiting, Effect.sync(() => this.note(id, undefined)))
    })
  }

  /** The entities of a runner know it, also if nobody in this process waits for a reply. */
  readonly findRunner: Effect.Effect<void> = Effect.suspend(() =>
    this.self.sharding !== undefined ? Effect.void : Effect.map(Effect.serviceOption(Sharding), (sharding) => {
      this.self.sharding = Option.getOrUndefined(sharding)
    })
  )

  /** This process has stored a request. */
  stored(id: string): void {
    if (this.requests.has(id)) this.note(id, "this process")
  }

  /** Whether the runner is woken for requests that this process has stored. */
  get hasStoredHere(): boolean {
    return this.self.sharding !== undefined && this.counts["this process"] > 0
  }

  /** Whether all that are stored are among these letters. */
  areIn(letters: Letters): boolean {
    const found = new Set(letters.map(({ envelope }) => envelope.requestId))
    const stored = Array.from(found).filter((id) => (this.requests.get(id) ?? "nobody") !== "nobody")
    return stored.length === this.counts.others + this.counts["this process"]
  }

  /** The runner has got these letters. */
  noteRead(letters: Letters): void {
    for (const { envelope } of letters) this.note(envelope.requestId, undefined)
  }

  /** Interrupts the work on a request that has its exit already. */
  interrupt(requestId: Snowflake, { entityId, entityType, shardId }: Envelope.Encoded["address"]): Effect.Effect<void> {
    const address = EntityAddress.make({
      entityId: EntityId.make(entityId),
      entityType: EntityType.make(entityType),
      shardId: ShardId.make(shardId.group, shardId.id)
    })
    const envelope = new Envelope.Interrupt({ id: requestId, address, requestId })
    return Effect.ignore(this.self.sharding?.send(new Message.IncomingEnvelope({ envelope })) ?? Effect.void)
  }

  /** Lets the runner read once more. */
  readonly readAgain: Effect.Effect<void> = Effect.suspend(() => this.self.sharding?.pollStorage ?? Effect.void)
}
