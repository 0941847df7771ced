/** The `--timeout` flag. */
import * as Environment from "effect-raft/Environment"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import { Failure } from "../terminal/failure.ts"

export const flag = (description: string, defaultTimeout = "60 s") =>
  Flag.String("timeout").pipe(
    Flag.withMetavar("TIME"),
    Flag.withDescription(`${description}, such as 90s or 5min (default: ${defaultTimeout})`),
    Flag.withDefault(defaultTimeout)
  )

const { expected, parse } = Environment.time(1)

/** Parses the flag into milliseconds. */
export const read = (text: string): Effect.Effect<number, Failure> => {
  // A unit is required: a bare number would parse as milliseconds, but users usually mean seconds.
  const limit = /[a-z]/i.test(text) ? parse(text) : undefined
  return limit === undefined || limit < 0
    ? Effect.fail(new Failure({ code: 2, sentence: `--timeout must be ${expected}, got ${text}` }))
    : Effect.succeed(limit)
}

/** Like `read`, for a statement timeout, which cannot be zero. */
export const readPositive = (text: string): Effect.Effect<number, Failure> =>
  Effect.filterOrFail(
    read(text),
    (limit) => limit > 0,
    () => new Failure({ code: 2, sentence: "--timeout must be more than 0" })
  )
