/** The messages that wait for the runner of this process, and what it has read of them. */
import * as Monotonic from "effect-raft/shared/Monotonic"
import type { Encoded } from "effect/cluster/MessageStorage"
import * as Effect from "effect/Effect"
import { fresh, near } from "../mailboxRequests.ts"
import type { Pagination } from "../pagination.ts"
import { answersFor, type LocalRunner } from "../runners/localRunner.ts"
import type { Payload } from "../service/mailboxesApi.ts"
import { addressOf, readLetters } from "../service/storedJson.ts"
import type { Claims } from "./claims.ts"
import { shardOf } from "./encodeEnvelopes.ts"
import type { LocalReads } from "./localReads.ts"

export interface Options {
  readonly gathering: Pagination
  readonly self: LocalRunner["Service"]
  readonly claims: Claims
  readonly expected: LocalReads
}

/** Reads messages from the own node, if it has all that the runner was woken for. */
const readNear = ({ expected, gathering, self }: Options) =>
  Effect.fnUntraced(function*(request: Payload<"Unread">) {
    if (!self.hasNode || !expected.hasStoredHere) return undefined
    const found = readLetters((yield* gathering.unread(request, near)).letters)
    const shards = found.map(({ envelope }) => shardOf(envelope.address.shardId))
    // Others may have stored more messages just before. They must not wait for the next poll.
    return expected.areIn(found) && (yield* answersFor(self, shards)) ? { found, hasMore: true } : undefined
  })

const readFresh = ({ gathering }: Options, request: Payload<"Unread">) =>
  Effect.map(gathering.unread(request, fresh), ({ isCut, letters }) => ({
    found: readLetters(letters),
    hasMore: isCut
  }))

const unprocessedMessages = (options: Options): Encoded["unprocessedMessages"] => {
  const { claims, expected } = options
  const nearest = readNear(options)
  return Effect.fnUntraced(function*(shards, now, { addresses, limit = null } = {}) {
    const time = yield* Monotonic.now
    const request = { shards, now, limit, addresses: addresses?.map(addressOf) ?? null, claimed: claims.at(time) }
    const { found, hasMore } = (yield* nearest(request)) ?? (yield* readFresh(options, request))
    for (const { envelope, place } of found) claims.add(envelope, place, time)
    expected.noteRead(found)
    // If the entities have no room for what was read, Effect keeps the ids, and looks for more at its next poll. Others
    // need not wait for that. What it has given back, it would only read again.
    const isFull = limit !== null && found.length >= limit && !claims.hasGivenBack
    claims.hasGivenBack = false
    if (hasMore || isFull) yield* expected.readAgain
    return found
  })
}

export const incoming = (options: Options) => {
  const { claims, gathering } = options
  return {
    unprocessedMessages: unprocessedMessages(options),
    unprocessedMessagesById: (ids, now) =>
      Effect.map(gathering.letters(ids.map((id) => [String(id), null]), now, fresh), readLetters),
    resetRequests: (ids) =>
      Effect.sync(() => {
        for (const id of ids) claims.release(String(id))
      }),
    resetAddresses: (addresses) =>
      Effect.sync(() => {
        for (const address of addresses) claims.giveBack(address)
      }),
    resetShards: (shards) => Effect.sync(() => claims.releaseShards(new Set(shards)))
  } satisfies Partial<Encoded>
}
