/**
 * Moves snapshots between the state machine and the storage: writes them in the background, and restores them.
 *
 * Bytes pass through in pieces; this module never holds a whole snapshot. It writes one snapshot at a time. When the
 * engine requests another one, this module abandons the one under way, because the engine no longer waits for it.
 *
 * A node can go on without a new snapshot, because it keeps its log. So a failed snapshot only causes a log line. This
 * module reports the failure to the engine after a pause, which grows with each failure. The engine then requests the
 * next snapshot that is due.
 */
import * as Cause from "effect/Cause"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as FiberHandle from "effect/FiberHandle"
import type { Snapshot } from "../../../engine/data/Log.ts"
import type { Index } from "../../../engine/data/LogPosition.ts"
import { Fatal } from "../../../RaftError.ts"
import * as Monotonic from "../../../shared/Monotonic.ts"
import { SnapshotUnavailable, SnapshotUnsupported } from "../../../StateMachine.ts"
import { snapshotBytes, type SnapshotTaken, type Storage, type StorageError } from "../../../Storage.ts"
import { Backoff } from "../../primitives/backoff.ts"
import { messageOf } from "../../primitives/defects.ts"
import type { ApplyTarget, Taken } from "../applyTarget.ts"
import { SnapshotBackpressure } from "./snapshotBackpressure.ts"

export interface SaveAndRestore {
  /**
   * Starts a snapshot of the current state, right after `index`. Succeeds as soon as the state machine may go on, with
   * the milliseconds that it has taken to answer.
   */
  readonly take: (index: Index) => Effect.Effect<number>
  /**
   * Replaces the state by that of the snapshot. Returns false if the snapshot can no longer be read because a newer one
   * has replaced it: then `isWanted` is false too.
   */
  readonly restore: (
    snapshot: Snapshot,
    isWanted: () => boolean
  ) => Effect.Effect<boolean | SnapshotUnsupported, Fatal | StorageError>
  /** See `SnapshotPace.keep`. */
  readonly keepPace: (applied: Index, bytes: number) => Effect.Effect<void> | undefined
  /** Why the last snapshot could not be taken; undefined if it could. */
  readonly failure: () => string | undefined
}

/** Makes a span around work on the snapshot at `index`. */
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
  /** Tells whether a snapshot contains no state, as that of a witness. */
  readonly isWithoutState: (snapshot: Snapshot) => boolean
  /** Called with each piece of a snapshot on its way to the storage. */
  readonly onPiece?: () => void
  /** Waits until the current snapshot may be replaced. Undefined if that is so now. */
  readonly untilFree?: () => Effect.Effect<void> | undefined
  readonly onTaken: (index: Index, taken: SnapshotTaken) => void
  readonly onFailed: (index: Index) => void
  readonly spans: SnapshotSpans
}

/** Pauses after failures, in milliseconds. */
const pauses = { first: 1000, longest: 60_000 }

export const make = Effect.fnUntraced(
  function*(options: Options) {
    const { isWithoutState, machine, onFailed, onPiece = () => {}, onTaken, snapshotEntries, spans, storage } = options
    const { untilFree = () => undefined } = options
    const writing = yield* FiberHandle.make<void, never>()
    const pause = new Backoff(pauses)
    let failure: string | undefined
    let hasWarned = false
    const pace = new SnapshotBackpressure(snapshotEntries, onPiece)

    const fail = Effect.fnUntraced(function*(index: Index, cause: Cause.Cause<unknown>) {
      const error = Cause.squash(cause)
      const isExpected = error instanceof SnapshotUnavailable
      failure = isExpected ? error.reason : messageOf(error)
      const sentence = `no snapshot could be taken at entry ${index}, and the log is kept: ${failure}`
      yield* isExpected ? Effect.logInfo(sentence) : Effect.logWarning(sentence, cause)
      yield* Effect.sleep(pause.failed(yield* Monotonic.now))
      onFailed(index)
    })

    const write = Effect.fnUntraced(function*(index: Index, { bytes, emptySize }: Taken) {
      const taken = yield* pace.during(index, storage.takeSnapshot(index, pace.counting(bytes)))
      pause.succeeded()
      failure = undefined
      onTaken(index, taken)
      if (taken.size > emptySize || hasWarned) return
      hasWarned = true
      yield* Effect.logWarning(
        `the snapshot at entry ${index} is empty, and stands for the whole state from now on. ` +
          `A state machine that cannot take a snapshot now must answer SnapshotUnavailable instead`
      )
    })

    const snapshots: SaveAndRestore = {
      take: Effect.fnUntraced(function*(index) {
        const waiting = untilFree()
        if (waiting !== undefined) {
          // The engine then asks for the snapshot that is due by that time.
          yield* FiberHandle.run(writing, Effect.andThen(waiting, Effect.sync(() => onFailed(index))))
          return 0
        }
        // Here and not in the background: the state machine goes on as soon as it has answered.
        const [elapsed, answer] = yield* Effect.timed(Effect.exit(machine.snapshot))
        yield* FiberHandle.clear(writing)
        const written = Exit.isSuccess(answer)
          ? spans.ofSnapshot("takeSnapshot", index, write(index, answer.value))
          : answer
        yield* FiberHandle.run(writing, Effect.catchCause(written, (cause) => fail(index, cause)))
        return Duration.toMillis(elapsed)
      }),
      restore: (snapshot, isWanted) => {
        if (isWithoutState(snapshot)) return Effect.succeed(true)
        const restored = machine.restore(snapshotBytes(storage, snapshot))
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
      keepPace: (applied, bytes) => pace.keep(applied, bytes),
      failure: () => failure
    }
    return snapshots
  }
)
