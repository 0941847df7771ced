/** Logs why a node has not started yet. A quick start logs nothing. */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"

export const during = <A, E, R, R2>(wait: Effect.Effect<A, E, R>, id: string, why: Effect.Effect<string, never, R2>) =>
  Effect.raceFirst(
    wait,
    why.pipe(
      Effect.flatMap((reason) => Effect.logInfo(`${id} is waiting to start: ${reason}`)),
      Effect.annotateLogs({ node: id }),
      Effect.repeat(Schedule.spaced("10 seconds")),
      Effect.delay("2 seconds"),
      Effect.andThen(Effect.never)
    )
  )
