/**
 * Responds to a transaction that another SQLite connection has committed to this member's file.
 *
 * The file is then suspect until a quorum reports the same hash of all rows as this member. Meanwhile, the member
 * acknowledges a write only if a quorum reports the same outcome. If the rows differ, the divergence check rebuilds the
 * member. The file is not treated as damaged, because the external transaction may be harmless, or may have run on
 * every member.
 *
 * Equal hashes prove nothing if the quorum has no independent database, so the member then raises an alarm.
 */
import type { Raft } from "effect-raft/Raft"
import type { FileControl } from "effect-raft/StateMachine"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import { type Options, verify } from "./mixedVersions.ts"
import { leaderCommitsAlone } from "./soleSource.ts"

/** The delay before each comparison of all rows, in milliseconds. It doubles while the file keeps changing. */
const [firstDelay, maxDelay] = [100, 60_000] as const

const warning = "another process has written to the database file. Writes through this node wait for a quorum " +
  "until all rows have been compared. Open the file only with `sqlite3 -readonly`"

const alarmOf = (file: string): string =>
  `another process has written to ${file} or reset its WAL. Snapshots can spread a change to all members, and no ` +
  `comparison would find it. See "When all members share wrong rows" in the SQL guide`

export class ExternalWrites {
  readonly #isSuspect = Latch.makeUnsafe()
  readonly #needsAlarm = Latch.makeUnsafe()
  #count = 0
  /** Whether a snapshot was taken since the file was last known to be unchanged. */
  #hasSnapshot = false

  /** Whether the file may differ from the other members' files. */
  readonly isSuspect = (): boolean => this.#isSuspect.isOpen()

  /** Must be called with the result of each check for an external write. */
  onPolled(hasWrite: boolean): void {
    if (hasWrite) {
      this.#count++
      this.#isSuspect.openUnsafe()
    } else if (!this.isSuspect()) this.#hasSnapshot = false
  }

  /** Must run once a snapshot has captured the file. */
  readonly onSnapshot: Effect.Effect<void> = Effect.sync(() => void (this.#hasSnapshot = true))

  onRestored(): void {
    this.#hasSnapshot = false
  }

  /** Raises the next alarm. Its subject is the WAL, so that it cannot suppress a later alarm about a corrupt file. */
  raiseNext(raise: FileControl["raise"], file: string): Effect.Effect<void> {
    const next = Effect.andThen(this.#needsAlarm.await, this.#needsAlarm.close)
    return Effect.andThen(next, () => raise("disk", `${file}-wal`, alarmOf(file)))
  }

  /**
   * Compares all rows after each external write. Format version 1 has no command for that comparison, so the file stays
   * suspect until the upgrade.
   */
  run(
    raft: Pick<Raft["Service"], "propose">,
    { awaitAgreement, format, raft: { status } }: Options
  ): Effect.Effect<never> {
    const compare = Effect.orElseSucceed(
      Effect.andThen(Effect.suspend(() => verify(raft)), awaitAgreement),
      () => false
    )
    return Effect.forever(Effect.gen({ self: this }, function*() {
      yield* this.#isSuspect.await
      yield* Effect.logWarning(warning)
      if (leaderCommitsAlone((yield* status).members)) this.#needsAlarm.openUnsafe()
      for (let delay: number = firstDelay; this.isSuspect(); delay = Math.min(maxDelay, 2 * delay)) {
        yield* Effect.sleep(delay)
        const count = this.#count
        if (format.version === 1 || !(yield* compare)) continue
        // The agreeing members may have restored this member's snapshot.
        if (this.#hasSnapshot) this.#needsAlarm.openUnsafe()
        if (count === this.#count) this.#isSuspect.closeUnsafe()
      }
    }))
  }
}
