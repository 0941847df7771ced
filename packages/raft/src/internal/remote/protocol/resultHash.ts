/** The hash by which a client and a member compare the JSON results of a watched query. */
import { textOf } from "../../schema/codec/text/jsonText.ts"
import type { Reply } from "./clientMessages.ts"

/** A non-cryptographic hash. Collisions between different results are very unlikely. */
const hashOf = (result: unknown): string => {
  const text = textOf(result) ?? ""
  let low = 0x811c9dc5
  let high = 0x1000193
  for (let index = 0; index < text.length; index++) {
    const code = text.charCodeAt(index)
    low = Math.imul(low ^ code, 0x01000193)
    high = Math.imul(high ^ (code + low), 0x85ebca6b)
  }
  return `${text.length.toString(36)}-${(low >>> 0).toString(36)}-${(high >>> 0).toString(36)}`
}

/** The prefix distinguishes a declared error from a result with the same JSON. */
export const hashOfReply = (reply: Reply): string => "ok" in reply ? hashOf(reply.ok) : `!${hashOf(reply.refused)}`
