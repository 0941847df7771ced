/**
 * Responds to a transaction that another SQLite connection has committed to this member's file.
 *
 * The file is then suspect until a quorum reports the same hash of all rows as this member. Meanwhile, the member
 * acknowledges a write only if a quorum reports the same outcome, and supplies no backup. If the rows differ, the
 * divergence check rebuilds the member. The file is not treated as damaged, because the external transaction may be
 * harmless, or may have run on every member.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { Options } from "./confirmedWrites.ts"

/** The delay before each comparison of all rows, in milliseconds. It doubles while the file keeps changing. */
const firstDelay = 100
const maxDelay = 60_000

const warning = "another process has written to the database file. Writes through this node wait for a quorum " +
  "until all rows have been compared. Open the file only with `sqlite3 -readonly`"

const unconfirmed = "another process has written to its database file, and no comparison of all rows has confirmed " +
  "its snapshot. Use another node, or try again later"

export class ExternalWrites {
  readonly #isSuspect = Latch.makeUnsafe()
  readonly #applied: () => number
  #count = 0
  /** The applied index at which the file last ceased to be suspect. */
  #confirmedAt = 0

  constructor(applied: () => number) {
    this.#applied = applied
  }

  /** Whether the file may differ from the other members' files. */
  readonly isSuspect = (): boolean => this.#isSuspect.isOpen()

  /**
   * Why the snapshot at `index` may have rows that the cluster lacks. A comparison confirms no earlier snapshot,
   * because a write may have corrected those rows in between.
   */
  whyUnconfirmed(index: number): string | undefined {
    return this.isSuspect() || index < this.#confirmedAt ? unconfirmed : undefined
  }

  onDetected(): void {
    this.#count++
    this.#isSuspect.openUnsafe()
  }

  /**
   * Compares all rows after each external write. Format version 1 has no command for that comparison, so the file stays
   * suspect until the upgrade.
   */
  run<E>(
    scan: Effect.Effect<unknown, E>,
    { awaitAgreement, format }: Pick<Options, "awaitAgreement" | "format">
  ): Effect.Effect<never> {
    // The scan dies if the database is being replaced.
    const compare = Effect.catchCause(Effect.andThen(scan, awaitAgreement), () => Effect.succeed(false))
    return Effect.forever(Effect.gen({ self: this }, function*() {
      yield* this.#isSuspect.await
      yield* Effect.logWarning(warning)
      for (let delay: number = firstDelay; this.isSuspect(); delay = Math.min(maxDelay, 2 * delay)) {
        yield* Effect.sleep(delay)
        const count = this.#count
        if (format.version !== 2 || !(yield* compare) || count !== this.#count) continue
        this.#confirmedAt = this.#applied()
        this.#isSuspect.closeUnsafe()
      }
    }))
  }
}
