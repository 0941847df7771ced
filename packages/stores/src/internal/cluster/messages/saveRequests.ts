/** Stores the requests of callers in this process. */
import * as Monotonic from "effect-raft/shared/Monotonic"
import { PersistenceError } from "effect/cluster/ClusterError"
import type * as Envelope from "effect/cluster/Envelope"
import * as MessageStorage from "effect/cluster/MessageStorage"
import * as Reply from "effect/cluster/Reply"
import * as Snowflake from "effect/cluster/Snowflake"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { fresh, near } from "../mailboxRequests.ts"
import type { LocalRunner } from "../runners/localRunner.ts"
import { Full, IdTaken, type Payload } from "../service/mailboxesApi.ts"
import type { Mailboxes } from "../service/mailboxesService.ts"
import { readReply } from "../service/storedJson.ts"
import * as Batching from "./batching.ts"
import { isNewWork, toSave } from "./encodeEnvelopes.ts"

export interface Options {
  readonly mailboxes: Mailboxes["Service"]
  readonly self: LocalRunner["Service"]
  readonly maxRequests: number
  /** Whether this process has no node of its own, so that each question leaves the process. */
  readonly isOutside: boolean
}

type Save = Parameters<MessageStorage.Encoded["saveEnvelope"]>[0]

/**
 * Looks for a request that is stored already. Workflows that go on send most of their requests again, and to ask costs
 * no entry in the log. If the own node has never heard of the key, it is not worth asking the others. A process without
 * a node has to wait for each answer, so it asks only for work that is under way.
 */
const findStored = ({ isOutside, mailboxes, self: { asking: { ask } } }: Options) => {
  const find = Effect.fnUntraced(function*(key: string) {
    const isWorthwhile = isOutside || (yield* mailboxes.ByKey({ key }, near)) !== null
    return isWorthwhile ? yield* mailboxes.ByKey({ key }, fresh) : null
  })
  return (envelope: Envelope.PartialRequestEncoded, key: string | null) =>
    key === null || (isOutside && isNewWork(envelope)) ? Effect.succeed(null) : ask(find(key))
}

/** Some member has an earlier release, and does not know the command for many requests. */
class Earlier extends Data.TaggedError("Earlier") {}

/** Stores many requests by one command, unless the members have refused that lately. */
const storeAll = (mailboxes: Mailboxes["Service"]) => {
  let refusedUntil = Number.NEGATIVE_INFINITY
  return Effect.fnUntraced(function*(requests: Payload<"SaveAll">["requests"]) {
    if ((yield* Monotonic.now) < refusedUntil) return yield* new Earlier()
    return yield* Effect.catchTag(
      mailboxes.SaveAll({ requests }),
      "Busy",
      Effect.fnUntraced(function*({ retryAfter }) {
        refusedUntil = (yield* Monotonic.now) + retryAfter
        return yield* new Earlier()
      })
    )
  })
}

/** Stores the requests of many callers together. With 64 callers this saves a tenth of the work for a request. */
const storeSoon = Effect.fnUntraced(function*({ mailboxes, self: { asking: { ask } } }: Options) {
  const together = storeAll(mailboxes)
  const store = (requests: Payload<"SaveAll">["requests"]) => {
    const [first, second] = requests
    return first !== undefined && second === undefined
      ? Effect.map(ask(mailboxes.Save(first)), (saved) => [saved])
      : ask(together(requests))
  }
  const save = yield* Batching.make({ store, sizeOf: ({ text }) => text.length })
  return (request: Payload<"Save">) =>
    Effect.flatMap(save(request), (saved = null) =>
      saved instanceof Full || saved instanceof IdTaken
        ? Effect.fail(new PersistenceError({ cause: saved }))
        : Effect.succeed(saved))
})

/** Tells a caller who has had no answer in time that the request was done and deleted meanwhile. */
const withoutReply = Effect.fnUntraced(function*(id: string) {
  const originalId = Snowflake.Snowflake(id)
  const defect = new Error("the request was stored, and has been deleted since")
  const reply = Reply.ReplyWithContext.fromDefect({ id: originalId, requestId: originalId, defect })
  const lastReceivedReply = Option.some(yield* Effect.orDie(Reply.serialize(reply, Schema.toCodecJson)))
  return MessageStorage.SaveResultEncoded.Duplicate({ originalId, lastReceivedReply })
})

/** Makes the function that stores a request, unless its key is taken. */
export const make = Effect.fnUntraced(function*(options: Options) {
  const { maxRequests, self: { ticket: sender } } = options
  const stored = findStored(options)
  const store = yield* storeSoon(options)
  return Effect.fnUntraced(function*(envelope: Envelope.PartialRequestEncoded, { deliverAt, primaryKey }: Save) {
    const known = yield* stored(envelope, primaryKey)
    const saved = known ?? (yield* store(toSave(envelope, { deliverAt, maxRequests, primaryKey, sender })))
    if (saved === null || known?.original === envelope.requestId) return MessageStorage.SaveResultEncoded.Success()
    if (saved.original === envelope.requestId) return yield* withoutReply(envelope.requestId)
    return MessageStorage.SaveResultEncoded.Duplicate({
      originalId: Snowflake.Snowflake(saved.original),
      lastReceivedReply: Option.map(Option.fromNullOr(saved.last), readReply)
    })
  })
})
