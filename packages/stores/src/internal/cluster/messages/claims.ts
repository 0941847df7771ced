/**
 * Tracks the messages that this process has read, to avoid reading them again.
 *
 * Claims are not replicated, because only the runner that holds a shard's lock reads that shard's messages.
 */
import type { EntityAddress } from "effect/cluster/EntityAddress"
import type * as Envelope from "effect/cluster/Envelope"
import { shardOf } from "../service/encodeEnvelopes.ts"
import { IndexSet } from "../service/indexSet.ts"
import { addressOf } from "../service/storedJson.ts"

/** A message that is still unprocessed after this many milliseconds is read again. */
const claimMillis = 10 * 60_000

type Address = Envelope.Encoded["address"]

const entityKey = (address: Address | EntityAddress): string => JSON.stringify(addressOf(address))

/** The claimed messages of one request. */
interface Claim {
  readonly address: Address
  /** A unique key for the entity. */
  readonly entity: string
  readonly type: string
  /** Empty if only an interrupt or an acknowledgement was read. */
  readonly tag: string
  /** The time of the most recent read. */
  readonly at: number
  readonly positions: ReadonlyArray<number>
}

export class Claims {
  /** Keyed by request ID, with the most recently read request at the end. */
  private readonly requests = new Map<string, Claim>()
  /** The IDs of the claimed requests to each entity. */
  private readonly entities = new Map<string, Set<string>>()
  private readonly positions = new IndexSet()
  /**
   * Whether the runner has called `releaseEntity` since its last read. It does so to hand back messages that no entity
   * can process yet.
   */
  hasReturnedMessages = false

  /** Drops expired claims and returns the positions of the messages that are still claimed. */
  at(now: number): IndexSet {
    for (const [id, { at }] of this.requests) {
      if (at > now - claimMillis) break
      this.release(id)
    }
    return this.positions
  }

  find(request: string): Claim | undefined {
    return this.requests.get(request)
  }

  add(message: Envelope.Encoded, position: number, at: number): void {
    const { address, requestId } = message
    const known = this.requests.get(requestId)
    const entity = known?.entity ?? entityKey(address)
    this.entities.getOrInsertComputed(entity, () => new Set()).add(requestId)
    this.positions.add(position)
    this.requests.delete(requestId)
    this.requests.set(requestId, {
      address,
      entity,
      type: address.entityType,
      tag: message._tag === "Request" ? message.tag : known?.tag ?? "",
      at,
      positions: [...known?.positions ?? [], position]
    })
  }

  release(request: string): void {
    const claim = this.requests.get(request)
    if (claim === undefined) return
    for (const position of claim.positions) this.positions.delete(position)
    this.requests.delete(request)
    const others = this.entities.get(claim.entity)
    others?.delete(request)
    if (others?.size === 0) this.entities.delete(claim.entity)
  }

  /** Reverts `add`. Other messages of the request stay claimed. */
  remove(request: string, position: number): void {
    const claim = this.requests.get(request)
    if (claim === undefined || !claim.positions.includes(position)) return
    if (claim.positions.length === 1) return this.release(request)
    this.positions.delete(position)
    this.requests.set(request, { ...claim, positions: claim.positions.filter((each) => each !== position) })
  }

  releaseEntity(address: EntityAddress): void {
    this.hasReturnedMessages = true
    for (const id of this.entities.get(entityKey(address)) ?? []) this.release(id)
  }

  releaseShards(shards: ReadonlySet<string>): void {
    for (const [id, { address }] of this.requests) if (shards.has(shardOf(address.shardId))) this.release(id)
  }
}
