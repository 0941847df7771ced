/**
 * The messages that this process has read, so that it does not read them again.
 *
 * They stay in the memory of the process: only the runner with the lock of a shard reads the messages of that shard.
 */
import type { EntityAddress } from "effect/cluster/EntityAddress"
import type * as Envelope from "effect/cluster/Envelope"
import { IndexSet } from "../service/indexSet.ts"
import { addressOf } from "../service/storedJson.ts"
import { shardOf } from "./encodeEnvelopes.ts"

/** After so long a message is read again if it still waits, in milliseconds. */
const claimMillis = 10 * 60_000

type Address = Envelope.Encoded["address"]

const nameOf = (address: Address | EntityAddress): string => JSON.stringify(addressOf(address))

/** The messages of one request. */
interface Claim {
  readonly address: Address
  /** The entity, by a text that no other one has. */
  readonly entity: string
  readonly type: string
  /** Empty if only an interrupt or an acknowledgement was read. */
  readonly tag: string
  /** When a message was read last. */
  readonly at: number
  readonly places: ReadonlyArray<number>
}

export class Claims {
  /** By the ids of the requests. Those that were read last stand at the end. */
  private readonly requests = new Map<string, Claim>()
  /** The requests to each entity. */
  private readonly entities = new Map<string, Set<string>>()
  private readonly places = new IndexSet()
  /** Whether the runner has given messages back since it last read any: it had no entities for them. */
  hasGivenBack = false

  /** The places of the messages that were read lately. */
  at(now: number): IndexSet {
    for (const [id, { at }] of this.requests) {
      if (at > now - claimMillis) break
      this.release(id)
    }
    return this.places
  }

  find(request: string): Claim | undefined {
    return this.requests.get(request)
  }

  add(message: Envelope.Encoded, place: number, at: number): void {
    const { address, requestId } = message
    const known = this.requests.get(requestId)
    const entity = known?.entity ?? nameOf(address)
    const others = this.entities.get(entity)
    if (others === undefined) this.entities.set(entity, new Set([requestId]))
    else others.add(requestId)
    this.places.add(place)
    this.requests.delete(requestId)
    this.requests.set(requestId, {
      address,
      entity,
      type: address.entityType,
      tag: message._tag === "Request" ? message.tag : known?.tag ?? "",
      at,
      places: [...known?.places ?? [], place]
    })
  }

  release(request: string): void {
    const claim = this.requests.get(request)
    if (claim === undefined) return
    for (const place of claim.places) this.places.delete(place)
    this.requests.delete(request)
    const others = this.entities.get(claim.entity)
    others?.delete(request)
    if (others?.size === 0) this.entities.delete(claim.entity)
  }

  giveBack(address: EntityAddress): void {
    this.hasGivenBack = true
    for (const id of this.entities.get(nameOf(address)) ?? []) this.release(id)
  }

  releaseShards(shards: ReadonlySet<string>): void {
    for (const [id, { address }] of this.requests) if (shards.has(shardOf(address.shardId))) this.release(id)
  }
}
