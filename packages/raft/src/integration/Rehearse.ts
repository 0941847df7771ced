/** Runs the deployed and the new typed services on the same stored data, for `Rehearsal` of `@effect-raft/node`. */
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { constVoid } from "effect/Function"
import * as References from "effect/References"
import * as Stream from "effect/Stream"
import type { Index } from "../engine/data/LogPosition.ts"
import type { Entries } from "../Entries.ts"
import { SessionTable } from "../internal/commands/sessions/sessionTable.ts"
import type { RowCount, StepCount } from "../internal/rehearsal/data/dataChanges.ts"
import * as FinalChecks from "../internal/rehearsal/finalChecks.ts"
import { Lockstep } from "../internal/rehearsal/lockstep.ts"
import * as LogReader from "../internal/rehearsal/logReader.ts"
import { notDeployed, RehearsalError } from "../internal/rehearsal/rehearsalError.ts"
import * as Release from "../internal/rehearsal/release.ts"
import * as ReplayTime from "../internal/rehearsal/replayTime.ts"
import { dataIn } from "../internal/rehearsal/report/data.ts"
import { type Problem, problemsIn } from "../internal/rehearsal/report/problems.ts"
import { uncheckedIn } from "../internal/rehearsal/report/unchecked.ts"
import * as Rollback from "../internal/rehearsal/rollback.ts"
import * as StoredLeases from "../internal/rehearsal/storedLeases.ts"
import { Tally } from "../internal/rehearsal/tally.ts"
import { printable, Printer } from "../internal/rehearsal/values/printer.ts"
import type { NodeLayer } from "../internal/service/definition/serviceClass.ts"
import { ruleFor } from "../internal/state/normalize/stateRule.ts"

export {
  /**
   * One cause for which a deploy is unsafe.
   *
   * @category models
   */
  type Problem,
  /**
   * The rehearsal could not run: its input is missing, damaged, or not from the deployed services.
   *
   * @category errors
   */
  RehearsalError
}

/**
 * The services of a node, including those that it hosts by default.
 *
 * @category models
 */
export type Layers = ReadonlyArray<NodeLayer<never>>

/**
 * What a node has stored.
 *
 * @category models
 */
export interface Data<E> {
  /** `bytes` and `entries` are read several times. */
  readonly snapshot?: { readonly index: Index; readonly bytes: Stream.Stream<Uint8Array, E> } | undefined
  /** The entries after the snapshot, up to `last`. */
  readonly entries: Stream.Stream<Entries, E>
  readonly last: Index
  /** Sentences for `Report.unchecked`. */
  readonly skipped?: ReadonlyArray<string> | undefined
}

/**
 * How far a rehearsal is. `done` and `total` count the entries of the replay.
 *
 * @category models
 */
export interface Progress {
  readonly stage: "restoring" | "replaying" | "checking"
  readonly done?: number
  readonly total?: number
}

/**
 * What a deploy would do to the stored data. It is plain JSON, without `Redacted` values or control characters.
 *
 * Examples also hide the fields that a `Migration.set` turns into a `Redacted` value or derives from one. A
 * `Migration.convert` or `migrateFrom` may read any field, so if its schemas have a `Redacted` value, the examples of
 * the new steps show only paths and keys.
 *
 * @category models
 */
export interface Report {
  /** The likeliest root cause comes first. Deploy only if there is none. */
  readonly problems: ReadonlyArray<Problem>
  /** `reason` says why a rollback is impossible, or until when it is possible. */
  readonly rollback: { readonly isPossible: boolean; readonly reason?: string }
  /**
   * The rows of each table, map, set, record or array, for the services with new migration steps. The collections
   * inside rows are added up, as in `state.orders.tags`.
   */
  readonly rows?: ReadonlyArray<RowCount>
  /**
   * What each new migration step does to the last state.
   *
   * - `set` counts the values or rows that were absent, `null` or `None`.
   * - `changed` counts the values that are overwritten, and the rows that get another key. A rename changes no value.
   * - `discarded` counts those that are gone, or have become `null` or `None`, even if another step has copied them.
   *
   * A row is recognized by its key, or else by its content. If both change, it counts as discarded and as set. Steps
   * that write the same value share one count.
   */
  readonly steps?: ReadonlyArray<StepCount>
  /** How long the new version took to restore and migrate the snapshot. */
  readonly restoreMillis: number
  /** The calls that ran on both versions. */
  readonly compared: ReadonlyArray<{ readonly handler: string; readonly calls: number }>
  /** What the rehearsal could not check, in sentences. */
  readonly unchecked: ReadonlyArray<string>
}

/** The warnings of the state machines address the operator of a node, and may quote a secret. */
const withoutLogs = Effect.provideService(References.MinimumLogLevel, "None")

/**
 * Restores the snapshot and applies the entries on both versions. It writes nothing, and starts no node.
 *
 * @category running
 */
export const run = <E>(
  before: Layers,
  after: Layers,
  { entries, last, skipped = [], snapshot }: Data<E>,
  onProgress: (progress: Progress) => void = constVoid
): Effect.Effect<Report, E | RehearsalError> =>
  Effect.gen(function*() {
    const table = new SessionTable()
    const time = ReplayTime.make(table, yield* Clock.currentTimeMillis)
    const old = yield* Release.make(before, table, time)
    const next = yield* Release.make(after, table, time)

    onProgress({ stage: "restoring" })
    const printer = new Printer(() => [...old.states(), ...next.states()])
    const restore = (release: Release.Release): Effect.Effect<string | undefined, E> =>
      snapshot === undefined
        ? Effect.undefined
        : Effect.map(release.restore(snapshot.bytes), (reason) => reason && printer.quote(reason))
    const unreadable = yield* restore(old)
    if (unreadable !== undefined) return yield* notDeployed(unreadable)
    const [took, restoreFailure] = yield* Effect.timed(restore(next))
    const lockstep = new Lockstep(old, next, table, { _tag: restoreFailure === undefined ? "InStep" : "Behind" })
    const tally = new Tally().add(lockstep.start())

    const start = snapshot?.index ?? 0
    const onApplied = (index: Index) => onProgress({ stage: "replaying", done: index - start, total: last - start })
    onApplied(start)
    yield* Stream.runForEach(entries, yield* LogReader.make(lockstep, table, tally, onApplied))
    if (old.list.obstacle !== undefined) return yield* notDeployed(old.list.obstacle)

    onProgress({ stage: "checking" })
    yield* StoredLeases.expire(lockstep, { index: last + 1, now: table.now }, tally)
    const { all } = tally.add(FinalChecks.run(lockstep, { restoreFailure, rule: ruleFor(table.agreed) }))
    return {
      problems: problemsIn(all),
      rollback: Rollback.judge(lockstep),
      ...dataIn(all),
      restoreMillis: Math.round(Duration.toMillis(took)),
      compared: all.flatMap(({ count, fact }) =>
        fact._tag === "Compared" ? [{ handler: printable(fact.handler), calls: count }] : []
      ),
      unchecked: uncheckedIn(all, skipped)
    }
  }).pipe(withoutLogs)
