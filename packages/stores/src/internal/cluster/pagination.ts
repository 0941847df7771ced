/** Puts answers of the mailboxes together that come in parts, because each part must fit into a message. */
import type { PersistenceError } from "effect/cluster/ClusterError"
import type * as Reply from "effect/cluster/Reply"
import * as Effect from "effect/Effect"
import type { fresh, near } from "./mailboxRequests.ts"
import type { LocalRunner } from "./runners/localRunner.ts"
import type { Payload } from "./service/mailboxesApi.ts"
import type { Mailboxes } from "./service/mailboxesService.ts"
import type { Letter } from "./service/readHandlers.ts"
import { readReply } from "./service/storedJson.ts"

type Freshness = typeof fresh | typeof near

/**
 * How many characters of messages a runner reads in one go. Effect asks for 1,024 messages at a time, and each may have
 * 4 MiB.
 */
const mostCharacters = 64 * 1024 * 1024

/**
 * For so many messages, or replies, one question asks. An answer may have few of them, and the others are asked for
 * again. Most requests have no reply yet, so there a question may name more.
 */
const most = { messages: 1000, replies: 10_000 }

export const make = (mailboxes: Mailboxes["Service"], { asking: { ask } }: LocalRunner["Service"]) => {
  const lettersOf = Effect.fnUntraced(function*(
    names: Payload<"Letters">["names"],
    now: number,
    freshness: Freshness,
    characters = Number.POSITIVE_INFINITY
  ): Effect.fn.Return<ReadonlyArray<Letter>, PersistenceError> {
    const letters: Array<Letter> = []
    let size = 0
    for (let rest = names; rest.length > 0 && size < characters;) {
      const part = yield* ask(mailboxes.Letters({ names: rest.slice(0, most.messages), now }, freshness))
      for (const letter of part) {
        if (letter === null) continue
        letters.push(letter)
        size += letter.text.length
      }
      rest = rest.slice(part.length)
    }
    return letters
  })
  return {
    letters: lettersOf,
    /** `isCut` says that there are more messages, which need another read. */
    unread: Effect.fnUntraced(function*(request: Payload<"Unread">, freshness: Freshness) {
      const { letters, rest } = yield* ask(mailboxes.Unread(request, freshness))
      if (rest.length === 0) return { letters, isCut: false }
      const others = yield* lettersOf(rest, request.now, freshness, mostCharacters)
      return { letters: [...letters, ...others], isCut: others.length < rest.length }
    }),
    replies: Effect.fnUntraced(function*(ids: ReadonlyArray<string>, isAll: boolean, freshness: Freshness) {
      const replies: Array<Reply.Encoded> = []
      for (let rest = ids, skip = 0; rest.length > 0;) {
        const part = yield* ask(mailboxes.Answers({ ids: rest.slice(0, most.replies), isAll, skip }, freshness))
        for (const text of part.texts) replies.push(readReply(text))
        rest = rest.slice(part.done)
        skip = part.skip
      }
      return replies
    }),
    requests: Effect.fnUntraced(function*(request: Omit<Payload<"Requests">, "after">, freshness: Freshness) {
      const texts: Array<string> = []
      for (let after: string | null = ""; after !== null;) {
        const part: { readonly texts: ReadonlyArray<string>; readonly last: string | null } = yield* ask(
          mailboxes.Requests({ ...request, after }, freshness)
        )
        for (const text of part.texts) texts.push(text)
        after = part.last
      }
      return texts
    })
  }
}

export type Pagination = ReturnType<typeof make>
