/** Command output, as human-readable text or as JSON. */
import * as Console from "effect/Console"
import * as Effect from "effect/Effect"
import { toggle } from "../flags/toggle.ts"
import { escapedLines } from "./escape.ts"

/** The `--json` flag. */
export const flag = toggle("json", "Print the result as JSON")

/** Replaces control characters. Names are user-supplied, and could otherwise inject terminal escape sequences. */
export const withoutControls = (text: string): string => text.replaceAll(/[^\P{Cc}\n]/gu, "\ufffd")

/** Prints a message to stdout. */
export const say = (text: string): Effect.Effect<void> => Console.log(withoutControls(text))

/** Completes when the reader closes stdout, as `head` does. */
export const readerIsGone: Effect.Effect<void> = Effect.callback((resume) => {
  const listener = () => resume(Effect.void)
  process.stdout.on("error", listener)
  return Effect.sync(() => process.stdout.off("error", listener))
})

/** Prints a warning or error to stderr. */
export const complain = (text: string): Effect.Effect<void> => Console.error(withoutControls(text))

/** Prints the result: `value` as JSON if `json` is set, otherwise `text`. */
export const print = (json: boolean, text: string, value: object): Effect.Effect<void> =>
  json ? Console.log(escapedLines(JSON.stringify(value, undefined, 2))) : say(text)
