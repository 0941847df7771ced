/** Applies a node's log to a temporary database, with the same apply code as a running member. */
import type { RetainedLog } from "@effect-raft/storage/RetainedLog"
import * as Entries from "effect-raft/Entries"
import type { LogReplay } from "effect-raft/integration/LogReplay"
import type { Command } from "effect-raft/StateMachine"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { batchOf } from "../../sqlite/database/committedBatch.ts"
import type { Database } from "../../sqlite/database/database.ts"
import { groupsOf } from "../../sqlite/database/plainEntries.ts"
import {
  acceptedWarning,
  hasForeignWrite,
  howToAccept,
  judgeReplay,
  lostVoteIn,
  runsOf
} from "../../sqlite/versions/refusals.ts"
import { runtime } from "../../sqlite/versions/runtime.ts"
import { howToRun } from "../../sqlite/versions/runtimeAdvice.ts"
import type { Refusal } from "../../sqlite/versions/versionRecord.ts"
import { encodeV2, isVerify, scanEnd } from "../../statements/protocol/commandCodec.ts"
import { largeHeapFor } from "../../workers/largeHeap.ts"
import { commandsBetween, sqlCommandOf } from "./loggedWrites.ts"
import { newerVersion, SqlFileError } from "./sqlFileError.ts"
import * as TaskProcess from "./taskProcess.ts"
import type { Workspace } from "./workspace.ts"

interface Options {
  readonly retained: RetainedLog
  readonly replay: LogReplay
  /** The index of the last entry that `file` already contains. */
  readonly base: number
  /** The index of the last entry to apply. */
  readonly last: number
  readonly file: string
  /** The last entry whose result may differ from the acknowledged one. */
  readonly acceptReplay: number
}

/**
 * Finds the entries that an operator has skipped, and whether members have voted on outcome hashes. A skip command
 * comes later in the log than the entry that it skips, possibly after `last`.
 */
const survey = Effect.fnUntraced(function*({ base, last, retained }: Options) {
  const skipped = new Set<number>()
  let hasVotes = false
  yield* Stream.runForEach(retained.entries(base + 1, retained.log.last), (entries) =>
    Effect.sync(() => {
      for (const command of Entries.commandsIn(entries).map(sqlCommandOf)) {
        if (command === undefined || !("kind" in command)) continue
        if (command.kind === "skip" && command.index > base && command.index <= last) skipped.add(command.index)
        hasVotes ||= command.kind === "vote" && command.index <= last
      }
    }))
  return { skipped: [...skipped], hasVotes }
})

/** Empties a comparison of rows. It changes only the outcome hash, which only a vote reads. */
const withoutScan = (command: Command): Command =>
  isVerify(command.payload) ? { ...command, payload: encodeV2(scanEnd) } : command

const hasStatements = (command: Command): boolean => "steps" in (sqlCommandOf(command) ?? {})

const unrecordedWarning = (index: number) =>
  `the log does not record the SQLite version of the entries up to ${index}. Unless the members ran ${runtime.name} ` +
  "then, recover with their version, because another one can drop transactions"

const undecidedWarning = (index: number) =>
  `members ran different SQLite versions, and the results after entry ${index} could not be compared with theirs`

/** The maximum number of commands per call to the SQLite process, which bounds the size of its response. */
const maxBatch = 256

/** Applies the SQL commands after `base` up to `last`, and returns warnings about the result. */
export const replayLog = Effect.fnUntraced(function*({ report }: Workspace, options: Options) {
  const { acceptReplay, base, file, last, replay, retained } = options
  const { hasVotes, skipped } = yield* survey(options)
  const reportEntry = (index: number) => index > 0 && report({ step: `applying entry ${index} of ${last}` })
  // A member that runs out of heap retries in a new process with a larger heap. The replay has no such retry, so it
  // starts with the larger heap.
  const role = { file, writes: true, skipped, largeHeap: largeHeapFor() }
  const call = yield* TaskProcess.start<Database>(role, reportEntry)
  let unrecorded = 0
  let accepted: Refusal | undefined
  const refuse = (index: number, refusal: Refusal) => {
    const detail = `entry ${index} cannot be replayed: ${refusal.reason}. ${howToAccept(refusal, last)}. ` +
      `To keep the acknowledged values instead, recover with ${howToRun(refusal.needs)}`
    return Effect.fail(new SqlFileError({ reason: "Source", detail }))
  }
  const apply = Effect.fnUntraced(function*(run: ReadonlyArray<Command>) {
    const record = yield* call("versions")
    if (record === undefined) unrecorded = run.findLast(hasStatements)?.position.index ?? unrecorded
    const lost = record && lostVoteIn(record, run, runtime)
    const first = run[0]?.position.index ?? 0
    if (lost !== undefined && first > acceptReplay) return yield* refuse(first, lost)
    accepted ??= lost
    const isForeign = record !== undefined && hasForeignWrite(record, run, runtime)
    for (const group of isForeign ? groupsOf(run) : [run]) {
      const batch = batchOf(hasVotes ? group : group.map(withoutScan))
      reportEntry(batch.indexes[0] ?? 0)
      if (isForeign) {
        const verdict = judgeReplay(record, runtime, yield* call("admit", batch), acceptReplay)
        if (verdict.refused !== undefined) return yield* refuse(verdict.refused.from, verdict.refused)
        accepted ??= verdict.accepted
      }
      const { results } = yield* call("apply", batch)
      if (results.some((result) => "unsupported" in result)) {
        return yield* newerVersion(`entry ${batch.indexes[results.length - 1]}`)
      }
    }
  })
  yield* commandsBetween(retained, replay, base + 1, last).pipe(
    Stream.map((commands) => Arr.chunksOf(commands, maxBatch).flatMap(runsOf)),
    Stream.flattenIterable,
    Stream.runForEach(apply)
  )
  if ((yield* call("format")).isEmpty) {
    return yield* new SqlFileError({ reason: "Source", detail: `the log has no SQL before entry ${last + 1}` })
  }
  const { decided = 0, last: checked = 0 } = (yield* call("versions")) ?? {}
  yield* call("close")
  return [
    ...skipped.map((index) => `entry ${index} was not applied, because an operator skipped it`),
    ...accepted === undefined ? [] : [acceptedWarning(accepted, acceptReplay)],
    ...unrecorded > 0 ? [unrecordedWarning(unrecorded)] : [],
    ...checked > decided ? [undecidedWarning(decided)] : []
  ]
}, Effect.scoped)
