/** Keeps a node running when a logger of the program throws, for instance because its disk is full. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import * as Predicate from "effect/Predicate"

/**
 * A logger reads the fields of what user code has thrown, and these may throw as well. So it gets such a line again,
 * with the texts alone. If it throws again, the line is lost.
 */
const guard = <A>(logger: Logger.Logger<unknown, A>): Logger.Logger<unknown, void> =>
  Logger.make((line) => {
    try {
      logger.log(line)
    } catch {
      const texts = [line.message].flat().filter(Predicate.isString)
      try {
        logger.log({ ...line, cause: Cause.empty, message: [...texts, "The details cannot be printed"] })
      } catch {
        // Nobody else can be told.
      }
    }
  })

/** Runs an effect so that no logger can make it fail, nor the fibers that it starts. */
export const withGuardedLoggers: <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R> = Effect
  .updateService(Logger.CurrentLoggers, (loggers) => new Set(Array.from(loggers, guard)))
