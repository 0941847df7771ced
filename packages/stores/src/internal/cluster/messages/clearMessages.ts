/**
 * Takes away what is there when the caller asks, and nothing that comes later. For if the answer gets lost, the command
 * is repeated.
 */
import * as Effect from "effect/Effect"
import { orEarlier } from "../../retry.ts"
import { fresh } from "../mailboxRequests.ts"
import type { LocalRunner } from "../runners/localRunner.ts"
import type { Payload } from "../service/mailboxesApi.ts"
import type { Mailboxes } from "../service/mailboxesService.ts"

/** Lets a request run again, if `expected` is its last reply. */
export const runAgain = (mailboxes: Mailboxes["Service"], request: Payload<"RunAgain">) =>
  orEarlier(mailboxes.RunAgain(request), mailboxes.ClearReplies(request))

/** Makes the function that deletes the requests to an entity. */
export const make = (mailboxes: Mailboxes["Service"], { asking: { ask }, repeats: millis }: LocalRunner["Service"]) =>
  Effect.fnUntraced(function*({ entity, type }: Payload<"LastPlace">) {
    const address = { entity, type }
    // Members of earlier releases do not know it, and delete all.
    const last = yield* ask(orEarlier(mailboxes.LastPlace(address, fresh), Effect.undefined))
    if (last === null) return
    const all = mailboxes.ClearAddress(address)
    yield* ask(last === undefined ? all : orEarlier(mailboxes.ClearAddress({ ...address, last, millis }), all))
  })
