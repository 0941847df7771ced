/** The question that a destructive command asks, unless it has `--yes`. */
import * as Console from "effect/Console"
import * as Effect from "effect/Effect"
import * as Stdio from "effect/Stdio"
import * as Terminal from "effect/Terminal"
import { nothingChanged } from "./failure.ts"

/** Prints `prompt`, and fails unless the user types `expected`. */
export const confirm = Effect.fnUntraced(function*(prompt: string, expected: string) {
  const isTerminal = yield* (yield* Stdio.Stdio).stdinIsTerminal
  if (!isTerminal) return yield* nothingChanged("confirmation requires a terminal, or --yes")
  const terminal = yield* Terminal.Terminal
  yield* Console.error(prompt)
  const typed = yield* Effect.orElseSucceed(terminal.readLine, () => "")
  if (typed.trim() !== expected) return yield* nothingChanged(`the input did not match ${expected}`)
})
