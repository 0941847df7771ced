/**
 * Idempotent deletion of messages and replies. A command is retried if its response is lost. The retry must not delete
 * newer data, so each command names the last message or reply to delete.
 */
import * as Effect from "effect/Effect"
import { orFallback } from "../../retry.ts"
import { leaseRead } from "../mailboxRequests.ts"
import type { LocalRunner } from "../runners/localRunner.ts"
import type { Payload } from "../service/mailboxesApi.ts"
import type { Mailboxes } from "../service/mailboxesService.ts"

/** Makes a request run again, if `expected` is its last reply. */
export const runAgain = (mailboxes: Mailboxes["Service"], request: Payload<"RunAgain">) =>
  orFallback(mailboxes.RunAgain(request), mailboxes.ClearReplies(request))

/** Creates a function that deletes the requests to an entity. */
export const make = (
  mailboxes: Mailboxes["Service"],
  { requests: { call }, retryWindow: millis }: LocalRunner["Service"]
) =>
  Effect.fnUntraced(function*({ entity, type }: Payload<"LastPlace">) {
    const address = { entity, type }
    // If the members are too old to support `LastPlace`, fall back to deleting all of the entity's requests.
    const last = yield* call(orFallback(mailboxes.LastPlace(address, leaseRead), Effect.undefined))
    if (last === null) return
    const all = mailboxes.ClearAddress(address)
    yield* call(last === undefined ? all : orFallback(mailboxes.ClearAddress({ ...address, last, millis }), all))
  })
