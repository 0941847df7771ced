/**
 * Compares all rows of a large database incrementally, so that writes continue.
 *
 * One member proposes a sequence of `verifyRange` commands. Each command makes every member add one key range of one
 * table to its outcome hash. The reply contains the cursor for the next command, so members store no progress, and a
 * repeated command is harmless. A member with extra or missing rows computes a different hash for the range.
 */
import type { Raft } from "effect-raft/Raft"
import { maxRoutineBytes } from "effect-raft/shared/VerifyLimit"
import type { VerifyPlan } from "effect-raft/StateMachine"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import { replyOf } from "../client/localBackend.ts"
import type { Database } from "../database/database.ts"
import { lacking, type Members } from "../legacy/memberSupport.ts"
import { encodeV2 } from "../protocol/commandCodec.ts"
import type { ControlFields, Value } from "../protocol/statement.ts"
import type { Call } from "../workers/calls.ts"

export interface Options {
  readonly raft: Members & Pick<Raft["Service"], "propose">
  readonly call: Call<Database>
  readonly maxCommandBytes: number
  /** Waits for the reservations that are queued now. See `Reservations.awaitTurn`. */
  readonly awaitTurn: Effect.Effect<void>
}

/** The size of a range, as `RowHash.ofRange` counts it. Hashing a range takes about 50 ms. */
const rangeBytes = 4 * 1024 * 1024

/** A range covers at least about this many bytes of the file, even if its rows are tiny. */
const minFileBytes = 64 * 1024

/** Each pass after the first scans the tables that were created, renamed or replaced during the previous pass. */
const maxPasses = 3

/** The maximum delay between two ranges, in milliseconds. */
const maxDelay = 250

/** The retries of a range, which let a scan continue after a leader change. */
const [maxRetries, retrySchedule] = [20, Schedule.spaced(500)] as const

/** Waits for reservations first, because the call rolls back this member's open transaction. */
const contentsOf = ({ awaitTurn, call }: Options) => Effect.flatMap(awaitTurn, () => call("contents"))

/** Decides whether to compare all rows after a snapshot transfer. See `Repair.planVerify`. */
export const plan = Effect.fnUntraced(function*(options: Options): Effect.fn.Return<VerifyPlan> {
  const others = yield* lacking(options.raft)
  if (others.length === 0 || (yield* contentsOf(options)).bytes <= maxRoutineBytes) return "run"
  return others.some(({ isOlder }) => isOlder) ? "skip" : "wait"
})

/** If `plan` takes this many milliseconds, the comparison is logged as postponed. */
const slowPlan = 1000

const postponed = "a comparison of all rows is waiting for a member to connect, or for a transaction to end"

/** Logs once that a comparison is postponed, although the node repeats `planning` until the comparison can start. */
export const logPostponed = (planning: Effect.Effect<VerifyPlan>): Effect.Effect<VerifyPlan> => {
  let isLogged = false
  const logOnce = Effect.suspend(() => {
    if (isLogged) return Effect.void
    isLogged = true
    return Effect.logInfo(postponed)
  })
  return Effect.tap(
    Effect.raceFirst(planning, Effect.andThen(Effect.delay(logOnce, slowPlan), Effect.never)),
    (result) => result === "wait" ? logOnce : Effect.sync(() => isLogged = false)
  )
}

/** Makes every member hash all its rows in one entry, which delays later commands. Needs format version 2. */
export const verifyAtOnce = ({ propose }: Pick<Raft["Service"], "propose">) => propose(encodeV2({ kind: "verify" }))

/** Commits one range. Returns the next cursor, which is empty at the end of the table. */
const commitRange = Effect.fnUntraced(function*({ awaitTurn, raft }: Options, range: ControlFields["verifyRange"]) {
  yield* awaitTurn
  const { featureLevel = 0 } = yield* raft.status
  if (featureLevel < 2 && (yield* lacking(raft)).length > 0) return yield* Effect.fail("a member lacks the command")
  const command = encodeV2({ kind: "verifyRange", ...range })
  const [took, reply] = yield* Effect.timed(Effect.flatMap(raft.propose(command), replyOf))
  const cursor = "resultSets" in reply ? reply.resultSets[0]?.rows[1] : undefined
  if (cursor === undefined) return yield* Effect.fail("an operator has skipped the command")
  // Leaves at least half of the time to writes, and lets slower members keep up. Smaller ranges leave more.
  yield* Effect.sleep(Math.min(maxDelay, Duration.toMillis(took) * Math.max(1, rangeBytes / range.maxBytes)))
  return Object.values<Value>(cursor)
})

/** Makes every member hash all its rows, in ranges of `size` bytes. */
export const scan = Effect.fnUntraced(function*(options: Options, size: number = rangeBytes) {
  // Hex digits double the size of a key.
  const maxKeyBytes = Math.floor(Math.min(options.maxCommandBytes, rangeBytes) / 4)
  const scanned = new Set<string>()
  // The first range is not retried, so that a member that cannot propose commands fails immediately.
  let times = 0
  for (let pass = 0; pass < maxPasses; pass++) {
    const { bytes, tables } = yield* contentsOf(options)
    for (const { id, name: table } of tables.filter(({ id }) => !scanned.has(id))) {
      let after: ReadonlyArray<Value> = []
      for (let count = 0; count === 0 || after.length > 0; count++) {
        // If inserts ahead of the cursor outpace the scan, the ranges grow until the scan ends.
        const maxBytes = size *
          2 ** Math.floor(count * minFileBytes * size / rangeBytes / Math.max(bytes, maxRoutineBytes))
        const range: ControlFields["verifyRange"] = { table, after, maxBytes, maxKeyBytes }
        after = yield* Effect.retry(commitRange(options, range), { times, schedule: retrySchedule })
        times = maxRetries
      }
      scanned.add(id)
    }
  }
})

/**
 * Makes every member hash all its rows, and returns whether this member has applied the last command. Uses a single
 * command if the database is small, or if a member lacks `verifyRange`.
 */
export const verify = Effect.fnUntraced(function*(options: Options) {
  const { call, raft } = options
  // Do not wait for reservations yet. Until the start is logged, an operator cannot see that a comparison is pending.
  const { bytes, tables } = yield* call("contents")
  if (bytes <= maxRoutineBytes || tables.length === 0 || (yield* lacking(raft)).length > 0) {
    return yield* Effect.isSuccess(verifyAtOnce(raft))
  }
  yield* Effect.logInfo("a background comparison of all rows has started")
  const isComplete = yield* Effect.isSuccess(scan(options))
  yield* Effect.logInfo(`the background comparison of all rows ${isComplete ? "has ended" : "was aborted"}`)
  return isComplete
})
