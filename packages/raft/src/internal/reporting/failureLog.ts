/** Logs a failure once. Each wrapper of an error repeats its message, and `runMain` would print them all again. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as LogLevel from "effect/LogLevel"
import * as Runtime from "effect/Runtime"
import * as Realms from "../../shared/Realms.ts"

/** The stack and the causes of the innermost error whose text `message` includes, without that text. */
const traceOf = (error: Error, message: string): Error => {
  const { cause, name, stack } = error
  if (Realms.isError(cause) && message.includes(cause.message)) return traceOf(cause, message)
  const text = "stack trace"
  return Object.assign(new Error(text, { cause }), {
    name,
    stack: stack?.replace(`${name}: ${error.message}`, `${name}: ${text}`)
  })
}

/** `message` must include the messages of the cause's errors. A trace does not help if the message has the remedy. */
export const once = Effect.fnUntraced(function*(message: string, cause: Cause.Cause<unknown>, hasTrace: boolean) {
  const error = Cause.squash(cause)
  if (!Runtime.getErrorReported(error) || !(yield* LogLevel.isEnabled("Error"))) return
  if (typeof error === "object" && error !== null) {
    Reflect.defineProperty(error, Runtime.errorReported, { value: false })
  }
  const traces = hasTrace ? Cause.prettyErrors(cause).map((each) => Cause.makeFailReason(traceOf(each, message))) : []
  yield* Effect.logError(message, Cause.fromReasons(traces))
})
