/**
 * Progress messages on stderr, starting after one second. On a terminal one line is updated in place; otherwise a new
 * line is printed every five seconds.
 */
import * as Console from "effect/Console"
import * as Effect from "effect/Effect"
import * as Stdio from "effect/Stdio"
import * as Stream from "effect/Stream"
import { withoutControls } from "./output.ts"

/** The escape sequence that clears the current line. */
const clear = "\r\u001b[K"

/** An unchanged message is printed only every sixth time. */
const maxRepeated = 6

/** Runs `work` and periodically prints the result of `message`. An undefined result prints nothing. */
export const during = <A, E, R, R2>(
  work: Effect.Effect<A, E, R>,
  message: Effect.Effect<string | undefined, never, R2>
): Effect.Effect<A, E, R | R2 | Stdio.Stdio> =>
  Effect.scoped(Effect.gen(function*() {
    const stdio = yield* Stdio.Stdio
    const isTerminal = yield* stdio.stderrIsTerminal
    const write = (text: string) => Effect.ignore(Stream.run(Stream.succeed(text), stdio.stderr({ endOnDone: false })))
    const show = (text: string) => isTerminal ? write(`${clear}${text}`) : Console.error(text)
    let last: string | undefined
    let repeated = 0
    const report = Effect.flatMap(message, (text) => {
      repeated = text === last ? repeated + 1 : 0
      last = text
      return text === undefined || repeated % maxRepeated > 0 ? Effect.void : show(withoutControls(text))
    })
    const reports = Effect.sleep("1 second").pipe(
      Effect.andThen(Effect.forever(Effect.andThen(report, Effect.sleep(isTerminal ? "500 millis" : "5 seconds"))))
    )
    const ended = isTerminal ? write(clear) : Effect.void
    yield* Effect.forkScoped(Effect.ensuring(reports, ended))
    return yield* work
  }))

/** Like `during`, but prints only if stderr is a terminal. */
export const onTerminal = <A, E, R, R2>(
  work: Effect.Effect<A, E, R>,
  message: Effect.Effect<string | undefined, never, R2>
) =>
  Effect.flatMap(
    Effect.flatMap(Stdio.Stdio, ({ stderrIsTerminal }) => stderrIsTerminal),
    (isTerminal) => isTerminal ? during(work, message) : work
  )
