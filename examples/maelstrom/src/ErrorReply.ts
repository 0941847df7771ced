/**
 * Maelstrom's error codes, and the mapping from Raft errors to them.
 *
 * A definite error guarantees that the request did not happen and never will. With the indefinite errors, `timeout` and
 * `crash`, the request may have happened.
 */
import { Schema } from "effect"
import type { RequestError } from "effect-raft/Replicated"

export const codes = {
  timeout: 0,
  notSupported: 10,
  temporarilyUnavailable: 11,
  malformedRequest: 12,
  crash: 13,
  abort: 14,
  keyDoesNotExist: 20,
  keyAlreadyExists: 21,
  preconditionFailed: 22
} as const

/** The body of an error reply. */
export const ErrorReply = Schema.Struct({
  type: Schema.Literal("error"),
  code: Schema.Int,
  text: Schema.optionalKey(Schema.String)
})
export type ErrorReply = typeof ErrorReply.Type

export const make = (code: keyof typeof codes, text: string): ErrorReply => ({ type: "error", code: codes[code], text })

/** The reply to a failed request. */
export const ofError = (error: RequestError): ErrorReply => {
  switch (error._tag) {
    case "NotLeader":
    case "Busy":
      return make("temporarilyUnavailable", error.message)
    case "Unknown":
      return make("timeout", error.message)
    case "Fatal":
      // A command that was in flight when the node stopped may have happened.
      return make("crash", error.message)
  }
}
