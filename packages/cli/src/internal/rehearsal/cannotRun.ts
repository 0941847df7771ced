/** The failure of a rehearsal that has no report. Its exit code differs from that of a report with problems. */
import * as Realms from "effect-raft/shared/Realms"
import { escapedLines, shortened } from "../terminal/escape.ts"
import { Failure } from "../terminal/failure.ts"

export const cannotRun = (reason: string): Failure =>
  new Failure({ code: 2, sentence: `The rehearsal could not run: ${escapedLines(reason)}` })

const maxMessageLength = 1500

/** Node puts the location of a syntax error only in the first line of its stack. */
export const messageOf = (cause: unknown): string => {
  const location = cause instanceof SyntaxError ? /^\S+:\d+(?=\n)/.exec(cause.stack ?? "")?.[0] : undefined
  const message = Realms.isError(cause) && cause.message !== "" ? cause.message : String(cause)
  return shortened(location === undefined ? message : `${location}: ${message}`, maxMessageLength)
}
