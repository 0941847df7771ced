/** Reads and claims unprocessed messages for the local runner. */
import * as Monotonic from "effect-raft/shared/Monotonic"
import type { Encoded } from "effect/cluster/MessageStorage"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { leaseRead, staleRead } from "../mailboxRequests.ts"
import type { Pagination } from "../pagination.ts"
import { canReadLocally, type LocalRunner } from "../runners/localRunner.ts"
import { shardOf } from "../service/encodeEnvelopes.ts"
import type { Payload } from "../service/mailboxesApi.ts"
import { addressOf, readMessages } from "../service/storedJson.ts"
import type { Claims } from "./claims.ts"
import type { LocalReads } from "./localReads.ts"

export interface Options {
  readonly pagination: Pagination
  readonly self: LocalRunner["Service"]
  readonly claims: Claims
  readonly localReads: LocalReads
}

/** The messages that the current read has claimed. */
const Claimed = Context.Reference<Array<readonly [request: string, position: number]> | undefined>(
  "@effect-raft/stores/Claimed",
  { defaultValue: () => undefined }
)

/** Releases the claims of an interrupted read, even if the interruption comes while Effect decodes the messages. */
export const releaseOnInterrupt = <A, E>(claims: Claims, read: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.suspend(() => {
    const claimed: Array<readonly [string, number]> = []
    const release = Effect.sync(() => {
      for (const [request, position] of claimed) claims.remove(request, position)
    })
    return Effect.onInterrupt(Effect.provideService(read, Claimed, claimed), () => release)
  })

/** Tries to read from the local node. Returns undefined if the node lacks a request that a caller is waiting for. */
const readLocal = ({ localReads, pagination, self }: Options) =>
  Effect.fnUntraced(function*(request: Payload<"Unread">) {
    if (!self.hasNode || !localReads.hasStoredHere) return undefined
    const found = readMessages((yield* pagination.unread(request, staleRead)).letters)
    const shards = found.map(({ envelope }) => shardOf(envelope.address.shardId))
    // Set `hasMore` to trigger another read, because the local node may lack the latest messages of other processes.
    return localReads.areAllIn(found) && (yield* canReadLocally(self, shards)) ? { found, hasMore: true } : undefined
  })

const readFromLeader = ({ pagination }: Options, request: Payload<"Unread">) =>
  Effect.map(pagination.unread(request, leaseRead), ({ isTruncated, letters }) => ({
    found: readMessages(letters),
    hasMore: isTruncated
  }))

const unprocessedMessages = (options: Options): Encoded["unprocessedMessages"] => {
  const { claims, localReads } = options
  const tryLocal = readLocal(options)
  return Effect.fnUntraced(function*(shards, now, { addresses, limit = null } = {}) {
    const time = yield* Monotonic.now
    const claimed = yield* Claimed
    const request = { shards, now, limit, addresses: addresses?.map(addressOf) ?? null, claimed: claims.at(time) }
    const { found, hasMore } = (yield* tryLocal(request)) ?? (yield* readFromLeader(options, request))
    for (const { envelope, place } of found) {
      claims.add(envelope, place, time)
      claimed?.push([envelope.requestId, place])
    }
    localReads.markRead(found)
    // After a full page, more messages may be waiting. If the page's entities are at capacity, Effect would read the
    // remaining messages only at its next poll, so poll now. Skip this poll if the runner has handed messages back,
    // because the poll would return the same messages.
    const isFull = limit !== null && found.length >= limit && !claims.hasReturnedMessages
    claims.hasReturnedMessages = false
    if (hasMore || isFull) yield* localReads.readAgain
    return found
  })
}

export const incoming = (options: Options) => {
  const { claims, pagination } = options
  return {
    unprocessedMessages: unprocessedMessages(options),
    unprocessedMessagesById: (ids, now) =>
      Effect.map(pagination.messages(ids.map((id) => [String(id), null]), now, leaseRead), readMessages),
    resetRequests: (ids) =>
      Effect.sync(() => {
        for (const id of ids) claims.release(String(id))
      }),
    resetAddresses: (addresses) =>
      Effect.sync(() => {
        for (const address of addresses) claims.releaseEntity(address)
      }),
    resetShards: (shards) => Effect.sync(() => claims.releaseShards(new Set(shards)))
  } satisfies Partial<Encoded>
}
