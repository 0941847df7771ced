/**
 * Saves snapshots from the state machine to storage in the background, and restores them.
 *
 * Snapshots are streamed in chunks and never held in memory as a whole. Only one snapshot is written at a time. A new
 * request from the engine cancels the snapshot in flight.
 *
 * A node can continue without a new snapshot because it keeps its log, so a failed snapshot is only logged. The failure
 * is reported to the engine after an exponential backoff, and the engine then requests the next snapshot that is due.
 */
import * as Cause from "effect/Cause"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as FiberHandle from "effect/FiberHandle"
import type { Snapshot } from "../../../engine/data/Log.ts"
import type { Index } from "../../../engine/data/LogPosition.ts"
import { Fatal } from "../../../RaftError.ts"
import { Backoff } from "../../../shared/Backoff.ts"
import * as Monotonic from "../../../shared/Monotonic.ts"
import { SnapshotUnavailable, SnapshotUnsupported } from "../../../StateMachine.ts"
import { snapshotBytes, type SnapshotTaken, type Storage, type StorageError } from "../../../Storage.ts"
import { uncheckedSnapshot } from "../../checks/replay/replayAdvice.ts"
import type { ApplyTarget, Taken } from "../../machine/applyTarget.ts"
import { withRetries } from "../../primitives/readRetries.ts"
import { messageOf } from "../../reporting/defects.ts"
import { SnapshotBackpressure } from "./snapshotBackpressure.ts"

export interface SaveAndRestore {
  /**
   * Starts a snapshot of the current state, which is the state at `index`. Succeeds as soon as the state machine may
   * continue. The result is how many milliseconds the state machine needed to create the stream. With `rejection`, the
   * snapshot fails for that reason.
   */
  readonly take: (index: Index, rejection?: string) => Effect.Effect<number>
  /** Reports that the state has already passed `index`, so that the engine requests a later snapshot. */
  readonly skip: (index: Index) => void
  /**
   * Replaces the state with the snapshot. Returns false if the read fails because a newer snapshot has arrived
   * (`isWanted` returns false).
   */
  readonly restore: (
    snapshot: Snapshot,
    isWanted: () => boolean
  ) => Effect.Effect<boolean | SnapshotUnsupported, Fatal | StorageError>
  /** Slows the applier while a snapshot is being written; see `SnapshotBackpressure.throttle`. */
  readonly throttle: (applied: Index, bytes: number) => Effect.Effect<void> | undefined
  /** Why the last snapshot failed; undefined if it succeeded. */
  readonly failure: () => string | undefined
}

/** Wraps work on the snapshot at `index` in a span. */
export interface SnapshotSpans {
  readonly ofSnapshot: <A, E>(
    work: "takeSnapshot" | "restoreSnapshot",
    index: Index,
    effect: Effect.Effect<A, E>
  ) => Effect.Effect<A, E>
}

export interface Options {
  readonly machine: Pick<ApplyTarget, "restore" | "snapshot">
  readonly storage: Storage["Service"]
  readonly snapshotEntries: number
  /** Whether a snapshot contains no state, as on a witness. */
  readonly isWithoutState: (snapshot: Snapshot) => boolean
  /** Called for each snapshot chunk that is passed to the storage. */
  readonly onChunk?: () => void
  /** Waits until the current snapshot may be replaced. Undefined if it may be replaced now. */
  readonly untilReplaceable?: () => Effect.Effect<void> | undefined
  readonly onTaken: (index: Index, taken: SnapshotTaken) => void
  readonly onFailed: (index: Index) => void
  /** Called with `true` when a snapshot has failed, and with `false` when the delay before the next one ends. */
  readonly onBackoff?: (isBackingOff: boolean) => void
  readonly spans: SnapshotSpans
}

/** The backoff after failures, in milliseconds. */
const backoffLimits = { first: 1000, longest: 60_000 }

const capture = (machine: Options["machine"], rejection: string | undefined): Effect.Effect<Taken> =>
  rejection === undefined ? machine.snapshot : Effect.die(new SnapshotUnavailable({ reason: rejection }))

const bytesOf = (storage: Options["storage"], snapshot: Snapshot, isWanted: () => boolean) =>
  snapshotBytes({
    readSnapshot: (...range) => withRetries("the snapshot", () => storage.readSnapshot(...range), isWanted)
  }, snapshot)

const describeFailure = (index: Index, failure: string): string =>
  failure === uncheckedSnapshot
    ? `the snapshot at entry ${index} is postponed: ${failure}. No action is needed unless the node is blocked`
    : `the snapshot at entry ${index} failed, so the log is not compacted: ${failure}`

export const make = Effect.fnUntraced(
  function*(options: Options) {
    const { isWithoutState, machine, onFailed, onChunk = () => {}, onTaken, snapshotEntries, spans, storage } = options
    const { onBackoff = () => {}, untilReplaceable = () => undefined } = options
    const writing = yield* FiberHandle.make<void, never>()
    const backoff = new Backoff(backoffLimits)
    let failure: string | undefined
    let hasWarned = false
    const backpressure = new SnapshotBackpressure(snapshotEntries, onChunk)

    const fail = Effect.fnUntraced(function*(index: Index, cause: Cause.Cause<unknown>) {
      const error = Cause.squash(cause)
      const isExpected = error instanceof SnapshotUnavailable
      failure = isExpected ? error.reason : messageOf(error)
      const message = describeFailure(index, failure)
      yield* isExpected ? Effect.logInfo(message) : Effect.logWarning(message, cause)
      onBackoff(true)
      yield* Effect.ensuring(Effect.sleep(backoff.failed(yield* Monotonic.now)), Effect.sync(() => onBackoff(false)))
      onFailed(index)
    })

    const write = Effect.fnUntraced(function*(index: Index, { bytes, emptySize, release = Effect.void }: Taken) {
      const written = backpressure.during(index, storage.takeSnapshot(index, backpressure.counting(bytes)))
      const taken = yield* Effect.ensuring(written, release)
      backoff.succeeded()
      failure = undefined
      onTaken(index, taken)
      if (taken.size > emptySize || hasWarned) return
      hasWarned = true
      yield* Effect.logWarning(
        `the snapshot at entry ${index} is empty, and now represents the entire state. ` +
          `A state machine that cannot take a snapshot right now must signal SnapshotUnavailable instead`
      )
    })

    const snapshots: SaveAndRestore = {
      take: Effect.fnUntraced(function*(index, rejection) {
        const waiting = untilReplaceable()
        if (waiting !== undefined) {
          // Report a failure after the wait. The engine then requests whichever snapshot is due at that time.
          yield* FiberHandle.run(writing, Effect.andThen(waiting, Effect.sync(() => onFailed(index))))
          return 0
        }
        // Capture the state in the foreground, because the state machine resumes as soon as `take` returns.
        const [elapsed, result] = yield* Effect.timed(Effect.exit(capture(machine, rejection)))
        yield* FiberHandle.clear(writing)
        const written = Exit.isSuccess(result)
          ? spans.ofSnapshot("takeSnapshot", index, write(index, result.value))
          : result
        yield* FiberHandle.run(writing, Effect.catchCause(written, (cause) => fail(index, cause)))
        return Duration.toMillis(elapsed)
      }),
      skip: onFailed,
      restore: (snapshot, isWanted) => {
        if (isWithoutState(snapshot)) return Effect.succeed(true)
        const restored = machine.restore(bytesOf(storage, snapshot, isWanted), snapshot)
        return spans.ofSnapshot("restoreSnapshot", snapshot.index, restored).pipe(
          Effect.as(true),
          Effect.catch((error) => isWanted() ? Effect.fail(error) : Effect.succeed(false)),
          Effect.catchDefect((defect) =>
            defect instanceof SnapshotUnsupported
              ? Effect.succeed(defect)
              : Effect.fail(new Fatal({ reason: "StateMachine", cause: defect }))
          )
        )
      },
      throttle: (applied, bytes) => backpressure.throttle(applied, bytes),
      failure: () => failure
    }
    return snapshots
  }
)
