/** The handlers of the queries that only 0.3.0 sends. */
import type { Payload } from "../mailboxesApi.ts"
import type { MailboxesState } from "../mailboxesState.ts"
import { answers, countFittingMessages, letters, requests, search } from "../readHandlers.ts"

export const legacyQueries = {
  /** The caller identifies claimed messages by ID, and queries again for the rest. */
  Waiting: (state: MailboxesState, { claimed, ...request }: Payload<"Waiting">) => {
    const found = search(state, { ...request, isClaimed: ({ id, note = id }) => claimed.has(note) })
    return found.slice(0, countFittingMessages(found)).map(({ stored }) => stored)
  },
  WaitingById: (state: MailboxesState, { ids, now }: Payload<"WaitingById">) =>
    letters(state, { names: ids.map((id) => [id, null]), now }).filter((stored) => stored !== null),
  Replies: (state: MailboxesState, request: Payload<"Replies">) => answers(state, { ...request, skip: 0 }).texts,
  ByAddress: (state: MailboxesState, request: Payload<"ByAddress">) => requests(state, { ...request, after: "" }).texts
}
