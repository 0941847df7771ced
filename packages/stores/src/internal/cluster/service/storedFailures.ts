/** Reads the failure of a request from its stored exit. */
import * as Json from "effect-raft/shared/Json"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { exitOf } from "./indexes.ts"
import type { Request } from "./mailboxesState.ts"
import { isOfWorkflow } from "./workflows.ts"

/** An exit as Effect stores it. A workflow's result wraps the workflow's own exit. */
const Exit = Schema.Struct({
  _tag: Schema.String,
  cause: Schema.optionalKey(Schema.Array(Schema.Struct({
    _tag: Schema.String,
    error: Schema.optionalKey(Schema.Unknown),
    defect: Schema.optionalKey(Schema.Unknown)
  })))
})
const Reply = Schema.Struct({ exit: Schema.Unknown })
const Result = Schema.Struct({ value: Schema.Struct({ exit: Schema.Unknown }) })
const parse = Option.liftThrowable(Json.parse)
const readReply = (text: string) => Option.flatMap(parse(text), Schema.decodeUnknownOption(Reply))
const readExit = Schema.decodeUnknownOption(Exit)
const readResult = Schema.decodeUnknownOption(Result)

const ErrorLike = Schema.Struct({
  message: Schema.optionalKey(Schema.String),
  name: Schema.optionalKey(Schema.String),
  cause: Schema.optionalKey(Schema.Unknown)
})
const readError = Schema.decodeUnknownOption(ErrorLike)

/** Extracts an error's message. Effect errors may have a message only in their cause. */
const messageOf = (error: unknown): string => {
  if (typeof error === "string") return error
  const found: typeof ErrorLike.Type = Option.getOrElse(readError(error), () => ({}))
  const { cause, message = "", name = "" } = found
  if (message !== "") return message
  return (cause === undefined ? "" : messageOf(cause)) || name || (JSON.stringify(error) ?? "")
}

/** Returns a request's encoded errors and defects: none if it was interrupted, and undefined if it has not failed. */
export const errorsOf = (request: Request): ReadonlyArray<unknown> | undefined => {
  const text = exitOf(request)?.text
  // Faster: most replies are not failures and need no parsing.
  if (text?.includes(`"Failure"`) !== true) return undefined
  const reply = Option.getOrUndefined(readReply(text))?.exit
  const exit = isOfWorkflow(request) ? Option.getOrUndefined(readResult(reply))?.value.exit ?? reply : reply
  const found = Option.getOrUndefined(readExit(exit))
  if (found?._tag !== "Failure") return undefined
  return (found.cause ?? []).filter(({ _tag }) => _tag !== "Interrupt").map(({ defect, error }) => error ?? defect)
}

/** The maximum length of a failure reason, in characters. */
const maxLength = 1000

/** Returns a request's failure reason, or undefined if it has not failed. */
export const failureOf = (request: Request): string | undefined => {
  const errors = errorsOf(request)
  if (errors === undefined) return undefined
  return errors.length === 0 ? "it was interrupted" : messageOf(errors[0]).slice(0, maxLength)
}
