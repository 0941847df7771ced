/** The client's end of `member/remote/clientConnection.ts`, which describes the format. */
import type * as Part from "effect-raft/Part"
import { Unknown } from "effect-raft/RaftError"
import * as Realms from "effect-raft/shared/Realms"
import * as Effect from "effect/Effect"
import {
  fromBase64,
  maxRequestBytes,
  requestCodec,
  requestTooLarge,
  responseCodec,
  toBase64
} from "../../statements/protocol/messages.ts"
import { tooLarge } from "../../statements/protocol/rejections.ts"
import { currentOverride } from "../../statements/statementTimeout.ts"
import type { Failover, MemberResponse } from "./failover.ts"

const local = (head: MemberResponse["head"]): MemberResponse => ({ head, items: [], member: "" })

/** A `RangeError` means that the request was too large for the transport. */
const responseToDefect = (defect: unknown): MemberResponse => {
  if (defect instanceof RangeError) return local({ _tag: "Done", refusal: tooLarge(defect.message).rejection })
  const reason = `the request may have happened: ${Realms.messageOf(defect)}`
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
