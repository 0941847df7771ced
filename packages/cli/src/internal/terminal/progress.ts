/**
 * Tells people what a command waits for: from the second second on, on stderr. On a terminal one line is renewed;
 * elsewhere there is a new line every few seconds.
 */
import * as Console from "effect/Console"
import * as Effect from "effect/Effect"
import * as Stdio from "effect/Stdio"
import * as Stream from "effect/Stream"

/** Moves to the beginning of the line, and clears it. */
const clear = "\r\u001b[K"

/** A line that says the same as the last one is left out, except for every sixth. */
const maxRepeated = 6

/** Runs `work`, and meanwhile prints what `tell` says. An undefined text prints nothing. */
export const during = <A, E, R, R2>(
  work: Effect.Effect<A, E, R>,
  tell: Effect.Effect<string | undefined, never, R2>
): Effect.Effect<A, E, R | R2 | Stdio.Stdio> =>
  Effect.scoped(Effect.gen(function*() {
    const stdio = yield* Stdio.Stdio
    const isTerminal = yield* stdio.stderrIsTerminal
    const write = (text: string) => Effect.ignore(Stream.run(Stream.succeed(text), stdio.stderr({ endOnDone: false })))
    const show = (text: string) => isTerminal ? write(`${clear}${text}`) : Console.error(text)
    let last: string | undefined
    let repeated = 0
    const report = Effect.flatMap(tell, (text) => {
      repeated = text === last ? repeated + 1 : 0
      last = text
      return text === undefined || repeated % maxRepeated > 0 ? Effect.void : show(text)
    })
    const reports = Effect.sleep("1 second").pipe(
      Effect.andThen(Effect.forever(Effect.andThen(report, Effect.sleep(isTerminal ? "500 millis" : "5 seconds"))))
    )
    const ended = isTerminal ? write(clear) : Effect.void
    yield* Effect.forkScoped(Effect.ensuring(reports, ended))
    return yield* work
  }))

/** As `during`, but silent where no person reads it. */
export const onTerminal = <A, E, R, R2>(
  work: Effect.Effect<A, E, R>,
  tell: Effect.Effect<string | undefined, never, R2>
) =>
  Effect.flatMap(
    Effect.flatMap(Stdio.Stdio, ({ stderrIsTerminal }) => stderrIsTerminal),
    (isTerminal) => isTerminal ? during(work, tell) : work
  )
