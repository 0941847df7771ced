/** Reads the failure of a request from its stored exit. */
import * as Equal from "effect/Equal"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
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
const parse = Option.liftThrowable(JSON.parse)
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

/** The reasons in the cause of a failed request; undefined if the request has not failed. */
const reasonsOf = (request: Request) => {
  const text = exitOf(request)?.text
  // Optimization: most replies are not failures and need no parsing.
  if (text?.includes(`"Failure"`) !== true) return undefined
  const reply = Option.getOrUndefined(readReply(text))?.exit
  const exit = isOfWorkflow(request) ? Option.getOrUndefined(readResult(reply))?.value.exit ?? reply : reply
  const found = Option.getOrUndefined(readExit(exit))
  return found?._tag === "Failure" ? found.cause ?? [] : undefined
}

/** A request's encoded errors and defects. Returns `[]` if it was interrupted, and undefined if it has not failed. */
export const errorsOf = (request: Request): ReadonlyArray<unknown> | undefined =>
  reasonsOf(request)?.filter(({ _tag }) => _tag !== "Interrupt").map(({ defect, error }) => error ?? defect)

export const hasTypedError = (request: Request): boolean =>
  reasonsOf(request)?.some(({ _tag }) => _tag === "Fail") === true

const contains = (value: unknown, error: unknown): boolean => {
  if (Equal.equals(value, error)) return true
  if (typeof value !== "object" || value === null) return false
  // Also match by `name`: if a tagged error becomes a defect, Effect drops its fields and stores its tag as `name`.
  if ("name" in value && Predicate.hasProperty(error, "_tag") && value.name === error._tag) return true
  return Object.values(value).some((each) => contains(each, error))
}

/** Returns a predicate that searches the request's exit for an encoded error, at any depth. */
export const isInExitOf = (request: Request): (error: unknown) => boolean => {
  const exit = Option.getOrUndefined(readReply(exitOf(request)?.text ?? ""))?.exit
  return (error) => contains(exit, error)
}

/** The maximum length of a failure reason, in characters. */
const maxLength = 1000

/** Returns a request's failure reason, or undefined if it has not failed. */
export const failureOf = (request: Request): string | undefined => {
  const errors = errorsOf(request)
  if (errors === undefined) return undefined
  return errors.length === 0 ? "it was interrupted" : messageOf(errors[0]).slice(0, maxLength)
}
