/** Reassembles paginated `Mailboxes` query results. Each page must fit in a transport message. */
import type { PersistenceError } from "effect/cluster/ClusterError"
import type * as Reply from "effect/cluster/Reply"
import * as Effect from "effect/Effect"
import type { leaseRead, staleRead } from "./mailboxRequests.ts"
import type { LocalRunner } from "./runners/localRunner.ts"
import type { Payload } from "./service/mailboxesApi.ts"
import type { Mailboxes } from "./service/mailboxesService.ts"
import type { StoredMessage } from "./service/readHandlers.ts"
import { readReply } from "./service/storedJson.ts"

type Consistency = typeof leaseRead | typeof staleRead

/**
 * The maximum number of characters that a runner reads per poll. Effect requests 1,024 messages at a time, and each may
 * be 4 MiB.
 */
const maxCharacters = 64 * 1024 * 1024

/**
 * The maximum number of IDs per query. A response may cover only a few IDs, and the remaining IDs are sent again. The
 * limit is higher for reply queries because most requests have no reply yet.
 */
const maxIds = { messages: 1000, replies: 10_000 }

export const make = (mailboxes: Mailboxes["Service"], { requests: { call } }: LocalRunner["Service"]) => {
  const fetchMessages = Effect.fnUntraced(function*(
    names: Payload<"Letters">["names"],
    now: number,
    consistency: Consistency,
    characters = Number.POSITIVE_INFINITY
  ): Effect.fn.Return<ReadonlyArray<StoredMessage>, PersistenceError> {
    const messages: Array<StoredMessage> = []
    let size = 0
    for (let rest = names; rest.length > 0 && size < characters;) {
      const page = yield* call(mailboxes.Letters({ names: rest.slice(0, maxIds.messages), now }, consistency))
      for (const message of page) {
        if (message === null) continue
        messages.push(message)
        size += message.text.length
      }
      rest = rest.slice(page.length)
    }
    return messages
  })
  return {
    messages: fetchMessages,
    /** `isTruncated` is true if more messages remain for another read. */
    unread: Effect.fnUntraced(function*(request: Payload<"Unread">, consistency: Consistency) {
      const { letters, rest } = yield* call(mailboxes.Unread(request, consistency))
      if (rest.length === 0) return { letters, isTruncated: false }
      const others = yield* fetchMessages(rest, request.now, consistency, maxCharacters)
      return { letters: [...letters, ...others], isTruncated: others.length < rest.length }
    }),
    replies: Effect.fnUntraced(function*(ids: ReadonlyArray<string>, isAll: boolean, consistency: Consistency) {
      const replies: Array<Reply.Encoded> = []
      for (let rest = ids, skip = 0; rest.length > 0;) {
        const page = yield* call(mailboxes.Answers({ ids: rest.slice(0, maxIds.replies), isAll, skip }, consistency))
        for (const text of page.texts) replies.push(readReply(text))
        rest = rest.slice(page.done)
        skip = page.skip
      }
      return replies
    }),
    requests: Effect.fnUntraced(function*(request: Omit<Payload<"Requests">, "after">, consistency: Consistency) {
      const texts: Array<string> = []
      for (let after: string | null = ""; after !== null;) {
        const page: { readonly texts: ReadonlyArray<string>; readonly last: string | null } = yield* call(
          mailboxes.Requests({ ...request, after }, consistency)
        )
        for (const text of page.texts) texts.push(text)
        after = page.last
      }
      return texts
    })
  }
}

export type Pagination = ReturnType<typeof make>
