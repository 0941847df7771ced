/** Effect's `MessageStorage` over the mailboxes. */
import type { EntityAddress } from "effect/cluster/EntityAddress"
import * as Envelope from "effect/cluster/Envelope"
import * as MessageStorage from "effect/cluster/MessageStorage"
import * as Snowflake from "effect/cluster/Snowflake"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { orEarlier } from "../../retry.ts"
import { fresh, type MailboxRequests, near } from "../mailboxRequests.ts"
import * as Pagination from "../pagination.ts"
import { answersFor, LocalRunner } from "../runners/localRunner.ts"
import { Mailboxes } from "../service/mailboxesService.ts"
import { addressOf, readRequest } from "../service/storedJson.ts"
import { isOfWorkflow } from "../service/workflows.ts"
import { Claims } from "./claims.ts"
import * as ClearMessages from "./clearMessages.ts"
import { shardOf, toNote } from "./encodeEnvelopes.ts"
import { LocalReads } from "./localReads.ts"
import * as SaveReplies from "./saveReplies.ts"
import * as SaveRequests from "./saveRequests.ts"
import * as Transaction from "./transaction.ts"
import { incoming } from "./unprocessedMessages.ts"

export interface Options {
  readonly maxRequests: number
  /** In milliseconds. */
  readonly workflowRetention: number
  /** Whether this process has no node of its own, so that each question leaves the process. */
  readonly isOutside: boolean
}

/** So many requests are deleted by one command. */
const bite = 100

/**
 * How fresh an answer about the messages to an entity must be.
 *
 * A workflow asks for its own messages, such as an interrupt. If the own node does not have one yet, the runner
 * delivers it to the workflow later, and the workflow acts on it then. Anybody may ask for the run itself.
 */
const freshnessOf = (self: LocalRunner["Service"], { entityType, shardId }: EntityAddress, tag: string) =>
  isOfWorkflow({ type: entityType }) && tag !== "run"
    ? Effect.map(answersFor(self, [shardOf(shardId)]), (isNear) => isNear ? near : fresh)
    : Effect.succeed(fresh)

/** Stores an interrupt or an acknowledgement. */
const note = (mailboxes: Mailboxes["Service"], envelope: Parameters<typeof toNote>[0]) => {
  const note = toNote(envelope)
  return orEarlier(mailboxes.Note({ ...note, isOnce: true }), mailboxes.Note(note))
}

/** Deletes by several commands, so that others can come between. */
const deleteProcessed = (
  mailboxes: Mailboxes["Service"],
  { asking: { ask }, repeats: millis }: LocalRunner["Service"]
): MessageStorage.Encoded["deleteProcessed"] =>
  Effect.fnUntraced(function*({ completedBefore, entityType: type, limit }) {
    const before = Number.isNaN(completedBefore) ? 0 : Math.min(Number.MAX_SAFE_INTEGER, Math.max(0, completedBefore))
    const whole = Math.floor(limit)
    let count = 0
    while (count < whole) {
      // Untested: without the bound as many are deleted, and others have to wait.
      const most = Math.min(bite, whole - count)
      const finished = { type, before, limit: most }
      const remembered = mailboxes.DeleteFinished({ ...finished, millis })
      const deleted = yield* ask(orEarlier(remembered, mailboxes.DeleteFinished(finished)))
      count += deleted
      if (deleted < most) break
    }
    return count
  })

/** Finds the request that has a key. */
const idOf = (
  mailboxes: Mailboxes["Service"],
  { ask }: MailboxRequests,
  key: string,
  freshness: typeof fresh | typeof near
) =>
  Effect.map(
    ask(mailboxes.ByKey({ key }, freshness)),
    (found) => Option.map(Option.fromNullOr(found), ({ original }) => Snowflake.Snowflake(original))
  )

/** What is asked about requests, and how they are removed. */
const kept = (mailboxes: Mailboxes["Service"], self: LocalRunner["Service"], gathering: Pagination.Pagination) =>
  ({
    requestIdForPrimaryKey: (key) => idOf(mailboxes, self.asking, key, fresh),
    requestsForAddress: Effect.fnUntraced(function*({ address, tag }) {
      const texts = yield* gathering.requests({ ...addressOf(address), tag }, yield* freshnessOf(self, address, tag))
      return texts.map(readRequest)
    }),
    repliesFor: (ids) => gathering.replies(ids, false, fresh),
    repliesForUnfiltered: (ids) => gathering.replies(ids, true, fresh),
    clearAddress: (address) => ClearMessages.make(mailboxes, self)(addressOf(address)),
    deleteProcessed: deleteProcessed(mailboxes, self)
  }) satisfies Partial<MessageStorage.Encoded>

const makeEncoded = Effect.fnUntraced(function*(options: Options, expected: LocalReads, claims: Claims) {
  const mailboxes = yield* Mailboxes
  const self = yield* LocalRunner
  const { ask } = self.asking
  const gathering = Pagination.make(mailboxes, self)
  const save = yield* SaveRequests.make({ ...options, mailboxes, self })
  const { commit, send } = yield* SaveReplies.make({
    mailboxes,
    self,
    claims,
    gathering,
    retention: options.workflowRetention
  })
  const encoded: MessageStorage.Encoded = {
    ...incoming({ gathering, self, claims, expected }),
    ...kept(mailboxes, self, gathering),
    saveEnvelope: (message) => {
      const { envelope } = message
      return envelope._tag === "Request"
        ? Effect.tap(save(envelope, message), () => Effect.sync(() => expected.stored(envelope.requestId)))
        : Effect.as(ask(note(mailboxes, envelope)), MessageStorage.SaveResultEncoded.Success())
    },
    saveReply: (reply) => Transaction.reply(reply, send),
    clearReplies: Effect.fnUntraced(function*(id, { expectedReplyId } = {}) {
      const request = String(id)
      const last = expectedReplyId ?? (yield* gathering.replies([request], true, fresh)).at(-1)?.id
      // The request may run again before the answer is lost. Then its next reply must stay when the command is
      // repeated.
      if (last !== undefined) yield* ask(ClearMessages.runAgain(mailboxes, { request, expected: String(last) }))
      claims.release(request)
    }),
    withTransaction: (effect) => Transaction.run(effect, commit)
  }
  return encoded
})

/** A reply that cannot be stored is replaced by a defect. Otherwise its caller would wait for ever. */
export const make = Effect.fnUntraced(function*(options: Options) {
  const mailboxes = yield* Mailboxes
  const self = yield* LocalRunner
  const scope = yield* Effect.scope
  const [expected, claims] = [new LocalReads(self), new Claims()]
  const storage = yield* MessageStorage.makeEncoded(yield* makeEncoded(options, expected, claims))
  return MessageStorage.MessageStorage.of({
    ...storage,
    registerReplyHandler: (message) => expected.whileWaiting(message, storage.registerReplyHandler(message)),
    requestIdForPrimaryKey: (request) =>
      Effect.flatMap(
        freshnessOf(self, request.address, request.tag),
        (freshness) => idOf(mailboxes, self.asking, Envelope.primaryKeyByAddress(request), freshness)
      ),
    saveReply: (reply) =>
      Effect.catchTag(Effect.andThen(expected.findRunner, storage.saveReply(reply)), "PersistenceError", (error) => {
        const { _tag, id, requestId } = reply.reply
        const substitute = SaveReplies.substituteOf({ id: String(id), requestId: String(requestId) }, error)
        if (substitute === undefined) return Effect.fail(error)
        const address = claims.find(String(requestId))?.address
        const saved = storage.saveReply(substitute)
        if (_tag === "WithExit" || address === undefined) return saved
        // A stream waits for the acknowledgement of its chunk, and its entity for the end of the stream. Nobody reads
        // it.
        return Effect.andThen(saved, Effect.asVoid(Effect.forkIn(expected.interrupt(requestId, address), scope)))
      })
  })
})
