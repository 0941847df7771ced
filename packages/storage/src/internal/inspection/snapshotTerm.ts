/**
 * Determines the term of a snapshot file's last entry. That term is stored only in the log record that references the
 * file.
 */
import { Log, type State } from "effect-raft/engine"
import * as LogReplay from "effect-raft/integration/LogReplay"
import * as SnapshotSections from "effect-raft/shared/SnapshotSections"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as SnapshotFiles from "./snapshotFiles.ts"

/** The layout of the snapshot header of `@effect-raft/sql`. It is duplicated, because that package is optional. */
const sqlHeader = { magic: "RAFTSQL", termAt: 8, indexAt: 16, bytes: 24 }

/** Returns the position of the last SQL command in a snapshot. Undefined if it has no readable database. */
const lastSqlCommand = <E>(snapshot: Stream.Stream<Uint8Array, E>) =>
  Effect.gen(function*() {
    const opened = yield* SnapshotSections.open(LogReplay.make().state(snapshot))
    for (const { bytes } of opened._tag === "Single" ? [opened] : opened.sections) {
      let head = Buffer.alloc(0)
      yield* Stream.runForEachWhile(
        bytes,
        (chunk) => Effect.sync(() => (head = Buffer.concat([head, chunk])).length < sqlHeader.bytes)
      )
      if (head.length >= sqlHeader.bytes && head.indexOf(sqlHeader.magic) === 0) {
        return { term: head.readDoubleBE(sqlHeader.termAt), index: head.readDoubleBE(sqlHeader.indexAt) }
      }
    }
    return undefined
  }).pipe(Effect.scoped, Effect.orElseSucceed(() => undefined), Effect.catchDefect(() => Effect.undefined))

/** Returns the exact term if the log or the snapshot's SQL database has it. Otherwise returns the latest known term. */
export const of = Effect.fnUntraced(function*(
  file: SnapshotFiles.Named,
  { hardState, log, snapshot }: State.Recovered,
  seed: number | undefined
) {
  const isCurrent = file.index === snapshot?.index && file.checksum === snapshot.checksum
  // The log may have a different entry at the index of an orphaned or newer snapshot.
  const isOlder = !file.isOrphaned && file.index < (snapshot?.index ?? 0)
  const logged = Log.termAt(log, file.index)
  if ((isCurrent || isOlder) && typeof logged === "number") return { term: logged, isEstimated: false }
  const command = yield* lastSqlCommand(SnapshotFiles.bytesOf(file, seed))
  return command?.index === file.index
    ? { term: command.term, isEstimated: false }
    : { term: Math.max(1, hardState.term, command?.term ?? 0), isEstimated: true }
})
