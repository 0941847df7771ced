/**
 * The messages of `messages.ts` over the connection of `Replicated.client`, as requests to the SQL part.
 *
 * A commit is also sent as a request, and bypasses the client's Raft session. This lets the member apply trial runs,
 * reservations and version checks before it logs the commit. The commit table deduplicates retries.
 *
 *     request:  statement timeout in milliseconds, or nothing │ space │ Base64 message
 *     response: Base64 message
 */
import * as Realms from "effect-raft/shared/Realms"
import * as Effect from "effect/Effect"
import type { Failure } from "../../statements/backend.ts"
import {
  encodeReply,
  fromBase64,
  maxRequestBytes,
  requestCodec,
  type RequestHead,
  requestTooLarge,
  responseCodec,
  toBase64
} from "../../statements/protocol/messages.ts"
import { denied } from "../../statements/protocol/rejections.ts"
import type { Rejection, Step } from "../../statements/protocol/statement.ts"
import { type Limit, StatementTimeout, TimeoutLimit } from "../../statements/statementTimeout.ts"
import { type Allowed, mayReserve, rejectionOf, withVisibility } from "./authorization.ts"
import { type ChangeFeed, withChanges } from "./changeFeed.ts"
import type { Member } from "./deduplication.ts"
import * as Server from "./server.ts"

/** An exception in `allows` rejects the statement, because a defect would make a write's outcome unknown. */
const authorize = (allowed: Allowed, head: RequestHead, items: ReadonlyArray<Step>): Rejection | undefined => {
  try {
    return rejectionOf(allowed, head, items, "the member")
  } catch (error) {
    return denied(`the member's \`allows\` function has thrown: ${Realms.messageOf(error)}`)
  }
}

/** Returns the member's request handler. Without `feed`, it reports no changes. */
export const serve = Effect.fnUntraced(function*(member: Member, allowed: Allowed, limit: Limit, feed?: ChangeFeed) {
  const server = yield* Server.make(member)
  const changesAfter = feed && ((cursor: string) => feed.poll(cursor))
  const handle = (head: RequestHead, items: ReadonlyArray<Step>) =>
    withChanges(head, withVisibility(server.handle(head, items, mayReserve(allowed)), allowed), changesAfter)
  return (request: string): Effect.Effect<string, Failure> => {
    const space = request.indexOf(" ")
    const bytes = fromBase64(request.slice(space + 1))
    const { head, items } = requestCodec.decode(bytes)
    const refusal = bytes.length > maxRequestBytes ? requestTooLarge : authorize(allowed, head, items)
    if (refusal !== undefined) return Effect.succeed(toBase64(responseCodec.encode({ _tag: "Done", refusal }, [])))
    const handled = Effect.provideService(handle(head, items), TimeoutLimit, limit)
    const timeout = Number(request.slice(0, space))
    return Effect.flatMap(
      timeout > 0 ? Effect.provideService(handled, StatementTimeout, timeout) : handled,
      // Turn a `Failed` response into an error, which makes the client try another member.
      (reply) =>
        reply.head._tag === "Failed"
          ? Effect.fail(reply.head.error)
          : Effect.succeed(toBase64(encodeReply(head, reply)))
    )
  }
})
