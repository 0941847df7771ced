/** Converts duration options to milliseconds. */
import * as Duration from "effect/Duration"
import * as Option from "effect/Option"

/** `Options`, except that the fields named in `Time` accept any `Duration.Input`. */
export type WithDurations<Options, Time extends keyof Options> = {
  readonly [Field in keyof Options]: Field extends Time ? Duration.Input : Options[Field]
}

/**
 * Returns a number unchanged, and any other duration rounded up to whole milliseconds. An invalid duration gives `NaN`,
 * which the validation of the option then rejects.
 */
export const of = (duration: Duration.Input): number =>
  typeof duration === "number"
    ? duration
    : Option.match(Duration.fromInput(duration), {
      onNone: () => Number.NaN,
      onSome: (valid) => Math.ceil(Duration.toMillis(valid))
    })

/** Like `of`, for an option without further validation. Throws if the duration is invalid. */
export const ofUnsafe = (duration: Duration.Input): number =>
  of(typeof duration === "number" ? duration : Duration.fromInputUnsafe(duration))

/** Converts the staleness bound of a read, whose default is infinity. Throws if the duration is invalid. */
export const ofMaxAge = (maxAge: Duration.Input = Number.POSITIVE_INFINITY): number =>
  typeof maxAge === "number" ? maxAge : Duration.toMillis(maxAge)
