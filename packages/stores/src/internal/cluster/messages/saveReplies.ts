/** Stores the replies of the runner of this process. */
import type { PersistenceError } from "effect/cluster/ClusterError"
import * as Reply from "effect/cluster/Reply"
import * as Snowflake from "effect/cluster/Snowflake"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { near, Unstorable } from "../mailboxRequests.ts"
import type { Pagination } from "../pagination.ts"
import type { LocalRunner } from "../runners/localRunner.ts"
import type { Payload } from "../service/mailboxesApi.ts"
import type { Mailboxes } from "../service/mailboxesService.ts"
import { isRun, timers } from "../service/workflows.ts"
import * as Batching from "./batching.ts"
import type { Claims } from "./claims.ts"
import * as ClearMessages from "./clearMessages.ts"
import { toReply } from "./encodeEnvelopes.ts"

type Replies = ReadonlyArray<Reply.Encoded>
type NewReplies = Payload<"Reply">["replies"]

/** What a caller gets in the place of a reply that cannot be stored; undefined if the error does not say that. */
export const substituteOf = (reply: Pick<Reply.Encoded, "id" | "requestId">, { cause }: PersistenceError) =>
  cause instanceof Unstorable
    ? Reply.ReplyWithContext.fromDefect({
      id: Snowflake.Snowflake(reply.id),
      requestId: Snowflake.Snowflake(reply.requestId),
      defect: new Error(`the reply cannot be stored: ${cause.message}`)
    })
    : undefined

export interface Options {
  readonly mailboxes: Mailboxes["Service"]
  readonly self: LocalRunner["Service"]
  readonly claims: Claims
  readonly gathering: Pagination
  /** How long finished workflows are kept, in milliseconds. */
  readonly retention: number
}

/** A workflow that has ended needs its timers no more. All its parts would be kept as long as one of them runs. */
const clearTimers = Effect.fnUntraced(function*({ gathering, mailboxes, self }: Options, entity: string) {
  const left = yield* gathering.requests({ type: timers, entity, tag: "run" }, near)
  if (left.length > 0) yield* ClearMessages.make(mailboxes, self)({ type: timers, entity })
})

export const make = Effect.fnUntraced(function*(options: Options) {
  const { claims, mailboxes, retention, self } = options
  const scope = yield* Effect.scope

  /** The runner has the exit of a request. */
  const end = Effect.fnUntraced(function*({ isFinal, request }: NewReplies[number]) {
    const claim = claims.find(request)
    claims.release(request)
    if (claim === undefined || !isRun(claim) || !isFinal) return
    yield* Effect.forkIn(Effect.ignore(clearTimers(options, claim.address.entityId)), scope)
  })

  const send = Effect.fnUntraced(function*(replies: NewReplies) {
    const runner = self.runner === undefined ? null : self.nameOf(self.runner.address)
    yield* self.asking.ask(mailboxes.Reply({ replies, runner, retention }))
    yield* Effect.forEach(replies, (reply) => reply.sequence === null ? end(reply) : Effect.void, { discard: true })
  })

  /**
   * Ends a transaction. If its replies cannot be stored, their callers get that as a defect. Effect takes the
   * transaction for a failed one then, and finds that its requests have been answered.
   */
  const commit = (replies: Replies) =>
    Effect.tapError(send(replies.map(toReply)), (error) => {
      const substitutes = replies.flatMap((reply) => substituteOf(reply, error) ?? [])
      return Effect.flatMap(
        Effect.forEach(substitutes, (reply) => Reply.serialize(reply, Schema.toCodecJson)),
        (encoded) => encoded.length === 0 ? Effect.void : send(encoded.map(toReply))
      )
    })

  // With 64 callers this saves a tenth of the work for a request.
  const sendSoon = yield* Batching.make({ store: send, sizeOf: ({ text }) => text.length })
  return { send: (reply: Reply.Encoded) => Effect.asVoid(sendSoon(toReply(reply))), commit }
})
