/** Opens the data of a rehearsal. The files are only read, and stay open until the scope closes. */
import * as Backup from "@effect-raft/storage/Backup"
import * as RetainedLog from "@effect-raft/storage/RetainedLog"
import { FeatureLevel, Log, Membership } from "effect-raft/engine"
import { type Data, RehearsalError } from "effect-raft/integration/Rehearse"
import type { StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { statSync } from "node:fs"
import { resolve } from "node:path"
import { attempt } from "./dataDirectory.ts"

export interface Opened {
  /** What a node would load and replay at its next start. */
  readonly current: Data<StorageError>
  /** The same log from an earlier state. It is set only if few entries follow the current snapshot. */
  readonly history?: Data<StorageError> | undefined
}

/** With this many entries after the current snapshot, earlier ones are not worth a second pass. */
const enoughEntries = 1000

/** The most entries of that pass. An archive may hold many more. */
const maxHistoryEntries = 100_000

const refuse = (message: string) => new RehearsalError({ message })

const statsOf = Effect.fnUntraced(function*(path: string) {
  if (path === "") return yield* refuse("the path of the data is empty")
  const stats = yield* attempt("stat", path, () => statSync(path, { throwIfNoEntry: false }))
  return stats ?? (yield* refuse(`${resolve(path)} does not exist`))
})

/** Adds what the rehearsal of data at this level cannot show. */
const atLevel = (level: number, data: Data<StorageError>): Data<StorageError> => {
  if (level >= FeatureLevel.oldest) return data
  const unsealed = `The data is at feature level ${level}, on which a node with your own typed services `
    + "starts only with RAFT_FEATURE_LEVEL=5. That seals their handlers, and only effect-raft 0.13.0 can show which "
    + "commands then fail. Rehearse with its `--before-finalize`, and finalize the cluster, before you deploy."
  return { ...data, skipped: [unsealed, ...data.skipped ?? []] }
}

export const inBackup = Effect.fnUntraced(function*(path: string) {
  if ((yield* statsOf(path)).isDirectory()) return yield* refuse(`${path} is a directory, not a backup file`)
  const { bytes, description: { clusterFormat = 0, featureLevel = clusterFormat, index } } = yield* Backup.open(path)
  const skipped = ["A backup contains no commands. To compare the handlers, rehearse on a data directory."]
  const current = atLevel(featureLevel, { snapshot: { index, bytes }, entries: Stream.empty, last: index, skipped })
  const opened: Opened = { current }
  return opened
})

const whyUnusable = ({ corruption, log, owner: { node }, snapshots }: RetainedLog.RetainedLog) => {
  if (corruption !== undefined) return `is damaged: ${corruption}`
  if (Membership.isWitness(Log.membership(log), node)) return `belongs to the witness ${node}, which stores no state`
  if (log.last === 0) return `has an empty log, because ${node} has not joined a cluster`
  if (snapshots.length > 0 || log.boundary.index === 0) return undefined
  return `has no snapshot of the entries up to ${log.boundary.index}`
}

const dataFrom = (
  { entries, log: { boundary, last } }: RetainedLog.RetainedLog,
  snapshot: RetainedLog.Snapshot | undefined
): Data<StorageError> => {
  const { index } = snapshot ?? boundary
  const skipped: Array<string> = []
  if (snapshot !== undefined && last - index < enoughEntries) {
    skipped.push(
      `A snapshot has replaced the entries up to ${index}, and the log ends at ${last}. ` +
        "To compare more commands, rehearse after further traffic."
    )
  }
  if (snapshot?.isSuspect === true) skipped.push("This node's snapshot may hold a diverged state.")
  return { ...snapshot && { snapshot }, entries: index < last ? entries(index + 1, last) : Stream.empty, last, skipped }
}

/** Starts at the latest state that enough entries follow, or else at the earliest one. */
const historyOf = (retained: RetainedLog.RetainedLog): Opened["history"] => {
  const { log, snapshots } = retained
  // Every snapshot drops the first entry. That is never a command, so the initial state still precedes the rest.
  const starts = (log.boundary.index <= 1 ? [undefined, ...snapshots] : snapshots)
    .map((snapshot) => ({ snapshot, entries: log.last - (snapshot?.index ?? 0) }))
    .filter(({ entries }) => entries <= maxHistoryEntries)
  const start = starts.findLast(({ entries }) => entries >= enoughEntries) ?? starts[0]
  return start === undefined || start.snapshot === snapshots.at(-1) ? undefined : dataFrom(retained, start.snapshot)
}

export const inDirectory = Effect.fnUntraced(function*(path: string) {
  yield* statsOf(path)
  const retained = yield* Effect.catchTag(RetainedLog.open(path), "NotAStorage", (error) =>
    Effect.flatMap(
      Effect.isSuccess(Backup.describe(path)),
      (isBackup) => Effect.fail(refuse(isBackup ? `${path} is a backup, not a data directory` : error.message))
    ))
  const reason = whyUnusable(retained)
  if (reason !== undefined) return yield* refuse(`${path} ${reason}. Use another member's directory, or a backup`)
  const current = atLevel(FeatureLevel.of(Log.membership(retained.log)), dataFrom(retained, retained.snapshots.at(-1)))
  const opened: Opened = { current, history: historyOf(retained) }
  return opened
})
