/** Attempt timeouts and exponential backoff, shared by clients and operators. */
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Backoff from "../../../shared/Backoff.ts"
import * as Millis from "../../../shared/Millis.ts"

/** Converts a timeout option to milliseconds. An invalid duration is a defect. */
export const timeoutOf = (option: string, duration: Duration.Input): Effect.Effect<number> => {
  const millis = Millis.of(duration)
  return millis > 0
    ? Effect.succeed(millis)
    : Effect.die(
      new RangeError(
        `${option} is ${String(duration)}, but must be a number of milliseconds above 0, or a positive duration`
      )
    )
}

/** The time allowed beyond a request's `wait`, in milliseconds. */
const grace = 500

/** The assumed minimum bandwidth, in bytes per millisecond. */
const minBytesPerMilli = 64

/** The default initial and maximum backoff, in milliseconds. */
const defaultBackoff = { first: 20, longest: 30_000 }

/** The minimum timeout of a retry, in milliseconds. A shorter attempt would only leave the outcome unknown. */
const minAttemptTime = 100

/** The retry state of one request, or of consecutive requests. */
export class RetryPolicy {
  private failures = 0
  private timeouts = 0
  private denials = 0
  private readonly backoff: Backoff.Limits

  constructor(longest = defaultBackoff.longest) {
    this.backoff = { ...defaultBackoff, longest }
  }

  /** The response timeout for a request of `length` bytes. The allowance beyond `wait` doubles after each timeout. */
  limit(wait: number, length: number): number {
    return wait + Math.ceil(grace + length / minBytesPerMilli) * 2 ** Math.min(this.timeouts, 6)
  }

  /** Whether an attempt is worthwhile with `timeLeft` milliseconds remaining. The first attempt always is. */
  isWorthwhile(timeLeft: number): boolean {
    return this.failures === 0 || timeLeft >= minAttemptTime
  }

  haveFailed(members: number): boolean {
    return this.failures >= members
  }

  /** Whether the last `members` attempts were all denied access. */
  areDenied(members: number): boolean {
    return this.denials >= members
  }

  succeeded(): void {
    this.failures = 0
    this.timeouts = 0
    this.denials = 0
  }

  failed({ isDenied = false, isTimeout = false }: { readonly isTimeout?: boolean; readonly isDenied?: boolean }): void {
    this.failures++
    if (isTimeout) this.timeouts++
    this.denials = isDenied ? this.denials + 1 : 0
  }

  /**
   * Backs off after a failure. The delay doubles with each round through all members, and jitter desynchronizes
   * clients. The delay is shortened when little time is left, unless the member requested a delay (`requested`).
   */
  backOff(members: number, timeLeft: number, requested = 0): Effect.Effect<void> {
    return Effect.flatMap(Random.next, (jitter) => {
      const round = Math.floor(this.failures / members)
      const delay = Math.max(requested, Math.min(Backoff.after(this.backoff, round) * (0.5 + jitter), timeLeft / 4))
      return Effect.sleep(Math.ceil(Math.min(timeLeft, delay)))
    })
  }
}
