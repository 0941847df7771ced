/** The result of a command: a text for people, or JSON for programs. */
import * as Flag from "effect/cli/Flag"
import * as Console from "effect/Console"
import * as Effect from "effect/Effect"

export const flag = Flag.Boolean("json").pipe(
  Flag.withDescription("Print JSON, for programs"),
  Flag.withDefault(false)
)

/** Users choose names, and nodes pass them on. A terminal would obey control characters in them. */
export const withoutControls = (text: string): string => text.replaceAll(/[^\P{Cc}\n]/gu, "\ufffd")

/** Prints a text for people. */
export const say = (text: string): Effect.Effect<void> => Console.log(withoutControls(text))

/** Waits until the program that reads the output has ended, as `head` does after some lines. */
export const readerIsGone: Effect.Effect<void> = Effect.callback((resume) => {
  const listener = () => resume(Effect.void)
  process.stdout.on("error", listener)
  return Effect.sync(() => process.stdout.off("error", listener))
})

/** Prints a text for people beside the result. */
export const complain = (text: string): Effect.Effect<void> => Console.error(withoutControls(text))

export const print = (json: boolean, text: string, value: object): Effect.Effect<void> =>
  json ? Console.log(JSON.stringify(value, undefined, 2)) : say(text)
