/** The flag `--timeout`: how long a command waits. */
import * as Environment from "effect-raft/Environment"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import { Failure } from "../terminal/failure.ts"

/** How long commands wait without the flag. */
const standard = "60 s"

export const flag = (description: string) =>
  Flag.String("timeout").pipe(
    Flag.withMetavar("TIME"),
    Flag.withDescription(`${description}, as in 90s or 5min. The default is ${standard}`),
    Flag.withDefault(standard)
  )

const { expected, parse } = Environment.time(1)

/** The limit in milliseconds. */
export const read = (text: string): Effect.Effect<number, Failure> => {
  // A number alone would mean milliseconds, and people mean seconds.
  const limit = /[a-z]/i.test(text) ? parse(text) : undefined
  return limit === undefined || limit < 0
    ? Effect.fail(new Failure({ code: 2, sentence: `--timeout must be ${expected}, and not ${text}` }))
    : Effect.succeed(limit)
}
