/**
 * How long one attempt of a request may take, and how long the pause before the next one is. Clients and operators have
 * the same rules.
 */
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Backoff from "../../primitives/backoff.ts"

/** Dies if an option is no time to wait, for instance because a program has made a number of the text "5s". */
export const checkTime = (option: string, millis: number): Effect.Effect<void> =>
  typeof millis === "number" && millis > 0
    ? Effect.void
    : Effect.die(new RangeError(`${option} is ${millis}, but must be a number of milliseconds above 0`))

/** How much longer than the `wait` of a request the member may take, in milliseconds. */
const grace = 500

/** How many bytes even a slow line carries in a millisecond. */
const slowest = 64

/** The first pause, and the longest one, in milliseconds. */
const pauses = { first: 20, longest: 30_000 }

/** An attempt with less time than this would only end in doubt about what became of the request. In milliseconds. */
const shortest = 100

/** The attempts of one request, or of requests that follow each other. */
export class RetryPolicy {
  private failures = 0
  private silences = 0
  private denials = 0

  /**
   * How long the member may be silent after a request of `length` bytes. After each silence it may be twice as long.
   */
  limit(wait: number, length: number): number {
    return wait + Math.ceil(grace + length / slowest) * 2 ** Math.min(this.silences, 6)
  }

  /** Whether an attempt makes sense for a caller who waits `patience` milliseconds more. The first one always does. */
  isWorthwhile(patience: number): boolean {
    return this.failures === 0 || patience >= shortest
  }

  /** Whether all of so many members have failed. */
  haveFailed(members: number): boolean {
    return this.failures >= members
  }

  /** Whether all of so many members refuse this client. */
  areDenied(members: number): boolean {
    return this.denials >= members
  }

  succeeded(): void {
    this.failures = 0
    this.silences = 0
    this.denials = 0
  }

  failed({ isDenied = false, isSilent = false }: { readonly isSilent?: boolean; readonly isDenied?: boolean }): void {
    this.failures++
    if (isSilent) this.silences++
    this.denials = isDenied ? this.denials + 1 : 0
  }

  /**
   * Pauses after a failure. The pause doubles with each round of all members, and chance keeps clients from asking in
   * step. A caller with little patience left is not kept waiting, unless the member has asked for a pause: `wanted`.
   */
  rest(members: number, patience: number, wanted = 0): Effect.Effect<void> {
    return Effect.flatMap(Random.next, (chance) => {
      const round = Math.floor(this.failures / members)
      const pause = Math.max(wanted, Math.min(Backoff.after(pauses, round) * (0.5 + chance), patience / 4))
      return Effect.sleep(Math.ceil(Math.min(patience, pause)))
    })
  }
}
