/**
 * The messages of `messages.ts` over the connection of `Replicated.client`, as requests to the SQL part.
 *
 * A commit is also sent as a request, and bypasses the client's Raft session. This lets the member apply trial runs,
 * reservations and version checks before it logs the commit. The commit table deduplicates retries.
 *
 *     request:  statement timeout in milliseconds, or nothing │ space │ Base64 message
 *     response: Base64 message
 */
import type * as Part from "effect-raft/Part"
import { Unknown } from "effect-raft/RaftError"
import * as Effect from "effect/Effect"
import { Buffer } from "node:buffer"
import type { Failover, MemberResponse } from "../../client/remote/failover.ts"
import type { Failure } from "../../statements/backend.ts"
import { messageOf } from "../../statements/errcode.ts"
import {
  encodeReply,
  maxRequestBytes,
  requestCodec,
  type RequestHead,
  requestTooLarge,
  responseCodec
} from "../../statements/protocol/messages.ts"
import { denied, tooLarge } from "../../statements/protocol/rejections.ts"
import type { Rejection, Step } from "../../statements/protocol/statement.ts"
import { currentOverride, type Limit, StatementTimeout, TimeoutLimit } from "../../statements/statementTimeout.ts"
import { type Allowed, mayReserve, mayWatch, rejectionOf } from "./authorization.ts"
import type { ChangeFeed } from "./changeFeed.ts"
import type { Member } from "./deduplication.ts"
import * as Server from "./server.ts"

const toBase64 = ({ buffer, byteLength, byteOffset }: Uint8Array): string =>
  Buffer.from(buffer, byteOffset, byteLength).toString("base64")

/** Copies the bytes, because decoded blobs refer to them, and a small `Buffer` shares its memory with others. */
const fromBase64 = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, "base64"))

const cursorOf = (head: RequestHead): string | undefined => head._tag === "CatchUp" ? head.changesAfter : undefined

/** An exception in `allows` rejects the statement, because a defect would make a write's outcome unknown. */
const authorize = (allowed: Allowed, head: RequestHead, items: ReadonlyArray<Step>): Rejection | undefined => {
  if (cursorOf(head) !== undefined && !mayWatch(allowed)) {
    return denied("the member does not allow reactive queries")
  }
  try {
    return rejectionOf(allowed, head, items, "the member")
  } catch (error) {
    return denied(`the member's \`allows\` function has thrown: ${messageOf(error)}`)
  }
}

/** Returns the member's request handler. Without `feed`, it reports no changes. */
export const serve = Effect.fnUntraced(function*(member: Member, allowed: Allowed, limit: Limit, feed?: ChangeFeed) {
  const server = yield* Server.make(member)
  const handle = (head: RequestHead, items: ReadonlyArray<Step>) =>
    Effect.flatMap(server.handle(head, items, mayReserve(allowed)), (reply) => {
      const cursor = cursorOf(head)
      if (feed === undefined || cursor === undefined || reply.head._tag !== "Done") return Effect.succeed(reply)
      return Effect.map(feed.poll(cursor), (changes) => ({ ...reply, head: { ...reply.head, changes } }))
    })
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

const local = (head: MemberResponse["head"]): MemberResponse => ({ head, items: [], member: "" })

/** A `RangeError` means that the request was too large for the transport. */
const responseToDefect = (defect: unknown): MemberResponse => {
  if (defect instanceof RangeError) return local({ _tag: "Done", refusal: tooLarge(defect.message).rejection })
  const reason = `the request may have happened: ${messageOf(defect)}`
  return local({ _tag: "Failed", error: new Unknown({ position: undefined, reason }) })
}

/** Sends a client's requests. The connection retries them and fails over. */
export const failoverOf = (remote: Part.Remote): Failover => ({
  send: Effect.fnUntraced(function*(head, steps, member) {
    const bytes = requestCodec.encode(head, steps)
    if (bytes.length > maxRequestBytes) return local({ _tag: "Done", refusal: requestTooLarge })
    const request = `${(yield* currentOverride) ?? ""} ${toBase64(bytes)}`
    // Never retry `Commit`. The client sends it only at format version 1, which cannot deduplicate commits.
    return yield* remote.request(request, { member, isRepeatable: head._tag !== "Commit" }).pipe(
      Effect.match({
        onSuccess: ({ body, isRepeat, member }): MemberResponse => ({
          ...responseCodec.decode(fromBase64(body)),
          member,
          isInDoubt: isRepeat && head._tag === "CommitOnce"
        }),
        onFailure: (error) => local({ _tag: "Failed", error })
      }),
      Effect.catchDefect((defect) => Effect.succeed(responseToDefect(defect)))
    )
  })
})
