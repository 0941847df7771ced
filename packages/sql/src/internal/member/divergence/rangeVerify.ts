/**
 * Compares all rows incrementally, so that writes continue.
 *
 * One member proposes a sequence of `verifyRange` commands. Each command makes every member add one key range of one
 * table to its outcome hash. The reply contains the cursor for the next command, so members store no progress, and a
 * repeated command is harmless. A member with extra or missing rows computes a different hash for the range.
 */
import type { Raft } from "effect-raft/Raft"
import { Busy } from "effect-raft/RaftError"
import { maxRoutineBytes } from "effect-raft/shared/VerifyLimit"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import type { Database } from "../../sqlite/database/database.ts"
import { encodeV2, scanEnd } from "../../statements/protocol/commandCodec.ts"
import type { ControlCommand, Value } from "../../statements/protocol/statement.ts"
import type { Call } from "../../workers/calls.ts"
import { replyOf } from "../backend/localBackend.ts"
import type { PageComparison } from "./pageComparison.ts"
import type { Resumable } from "./scanProgress.ts"

export interface Options {
  readonly raft: Pick<Raft["Service"], "propose">
  readonly call: Call<Database>
  readonly maxCommandBytes: number
  /** Waits for the reservations that are queued now. See `Reservations.awaitTurn`. */
  readonly awaitTurn: Effect.Effect<void>
  readonly pages?: PageComparison
}

/** The size of a range, as `RowHash.ofRange` counts it. It takes about 40 ms, or 100 ms below format version 5. */
const rangeBytes = 2 * 1024 * 1024

/** A range covers at least about this many bytes of the file, even if its rows are tiny. */
const minFileBytes = 32 * 1024

/** Each pass after the first scans the tables that were created, renamed or replaced during the previous pass. */
const maxPasses = 3

/** The maximum delay between two ranges, in milliseconds. */
const maxDelay = 2000

/** The retries of a range, which let a scan continue after a leader change. */
const maxRetries = 20
const retrySchedule = Schedule.spaced(500)

const skipped = new Busy({ kind: "Unavailable", retryAfter: 1000, reason: "an operator has skipped a range" })

/** Commits one range. Returns the next cursor, which is empty at the end of the table. */
const commitRange = Effect.fnUntraced(function*({ awaitTurn, raft }: Options, range: ControlCommand<"verifyRange">) {
  yield* awaitTurn
  const [took, reply] = yield* Effect.timed(Effect.flatMap(raft.propose(encodeV2(range)), replyOf))
  const row = "resultSets" in reply ? reply.resultSets[0]?.rows[1] : undefined
  if (row === undefined) return yield* skipped
  const cursor = Object.values<Value>(row)
  // Leaves at least half of the time to writes, unless a range outlasts `maxDelay`, and lets slower members keep up.
  // Smaller ranges leave more.
  if (cursor.length > 0) {
    yield* Effect.sleep(Math.min(maxDelay, Duration.toMillis(took) * Math.max(1, rangeBytes / range.maxBytes)))
  }
  return cursor
})

const retrying = (options: Options, range: ControlCommand<"verifyRange">, times: number = maxRetries) =>
  Effect.retry(commitRange(options, range), { times, schedule: retrySchedule })

/** Commits all ranges but `scanEnd`. Returns whether there was any. */
const scanTables = Effect.fnUntraced(function*(options: Options, size: number, { idOf, last }: Resumable) {
  // Hex digits double the size of a key.
  const maxKeyBytes = Math.floor(Math.min(options.maxCommandBytes, rangeBytes) / 4)
  const scanned = new Set<string>()
  // The first range is not retried, so that a member that cannot propose commands fails immediately.
  let times = 0
  for (let pass = 0; pass < maxPasses; pass++) {
    // Wait for reservations, because the call rolls back this member's open transaction.
    yield* options.awaitTurn
    const { bytes, tables } = yield* options.call("contents")
    const range = { kind: "verifyRange", id: idOf(tables), maxKeyBytes } as const
    const resumed = last?.id === range.id ? last : undefined
    for (const { id, name } of tables) if (resumed !== undefined && name < resumed.table) scanned.add(id)
    for (const { id, name: table } of tables.filter(({ id }) => !scanned.has(id))) {
      let after = resumed?.table === table ? resumed.after : []
      for (let count = 0; count === 0 || after.length > 0; count++) {
        // If inserts ahead of the cursor outpace the scan, the ranges grow until the scan ends.
        const maxBytes = size *
          2 ** Math.floor(count * minFileBytes * size / rangeBytes / Math.max(bytes, maxRoutineBytes))
        after = yield* retrying(options, { ...range, table, after, maxBytes }, times)
        times = maxRetries
      }
      scanned.add(id)
    }
  }
  return times > 0
})

/** Makes every member hash all its rows, in ranges of `size` bytes. */
export const scan = Effect.fnUntraced(function*(options: Options, size: number, progress: Resumable) {
  const hasProposed = yield* scanTables(options, size, progress)
  yield* retrying(options, { ...scanEnd, id: progress.idOf([]) }, hasProposed ? maxRetries : 0)
})

/**
 * Like `scan`, but a large database is scanned only if its pages are not known to be equal. Only that scan is logged,
 * and waits for reservations. Needs format version 2.
 */
export const verify = Effect.fnUntraced(function*(options: Options, key?: string) {
  const { bytes } = yield* options.call("contents")
  const fromStart = { idOf: () => key, last: undefined }
  if (bytes <= maxRoutineBytes) return yield* scan({ ...options, awaitTurn: Effect.void }, rangeBytes, fromStart)
  const rows = Effect.logInfo("a background comparison of all rows has started").pipe(
    Effect.andThen(scanTables(options, rangeBytes, fromStart)),
    Effect.onExit(({ _tag }) =>
      Effect.logInfo(`the background comparison of all rows ${_tag === "Success" ? "has ended" : "was aborted"}`)
    )
  )
  const digest = yield* options.pages?.orElse(rows) ?? Effect.as(rows, undefined)
  yield* retrying(options, { ...scanEnd, table: digest ?? "", id: key })
  if (digest !== undefined) yield* Effect.logInfo("the members have equal pages, so all their rows are equal")
})
