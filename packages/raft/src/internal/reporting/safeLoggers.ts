/** Keeps a node running when an application's logger throws, for example because its disk is full. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import * as Predicate from "effect/Predicate"

/**
 * Wraps a logger so that it never throws. A logged object may have a getter that throws, so after a failure the wrapper
 * logs only the strings of the message. If that also fails, the line is dropped.
 */
const guard = <A>(logger: Logger.Logger<unknown, A>): Logger.Logger<unknown, void> =>
  Logger.make((line) => {
    try {
      logger.log(line)
    } catch {
      const strings = [line.message].flat().filter(Predicate.isString)
      try {
        logger.log({ ...line, cause: Cause.empty, message: [...strings, "The details cannot be printed"] })
      } catch {
        // Drop the line, because there is nowhere left to report the error.
      }
    }
  })

/** Runs an effect with guarded loggers, so that a throwing logger cannot fail it or the fibers that it forks. */
export const withGuardedLoggers: <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R> = Effect
  .updateService(Logger.CurrentLoggers, (loggers) => new Set(Array.from(loggers, guard)))
