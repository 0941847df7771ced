/** Opens an archive, and joins it to the live log. Read-only. */
import { Log } from "effect-raft/engine"
import type { StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as ArchiveNames from "../archive/archiveNames.ts"
import * as EntriesFile from "../archive/entriesFile.ts"
import { codeOf } from "../disk/file.ts"
import * as NamedFiles from "../namedFiles.ts"
import * as SnapshotFile from "../snapshots/snapshotFile.ts"
import type { OlderSnapshot } from "./inspectionResult.ts"

type Range = EntriesFile.Range

/** Joins ranges, oldest first. Each must hold the boundary of the next. */
const joined = (ranges: readonly [Range, ...Array<Range>]): Range => ({
  log: ranges.map(({ log }) => log).reduce((before, { boundary, last, memberships, runs }) =>
    Log.append(Log.truncateAfter(before, boundary.index), runs, last, memberships)
  ),
  entries: (from, to) =>
    Stream.flatMap(
      Stream.fromArray([...ranges.entries()]),
      ([at, { entries, log }]) =>
        entries(Math.max(from, log.boundary.index + 1), Math.min(to, ranges[at + 1]?.log.boundary.index ?? to))
    )
})

/**
 * Returns the live log with the archived entries that lead up to it, and the `earlier` ranges that end in a gap. An
 * unreadable file counts as a gap.
 */
export const open = Effect.fnUntraced(function*(location: ArchiveNames.Location, live: Range) {
  const unreadable: Array<string> = []
  const skip = (error: StorageError) =>
    Effect.sync(() => void (codeOf(error) === "ENOENT" || unreadable.push(error.message)))
  const bases: Array<OlderSnapshot> = []
  const latest: [Range, ...Array<Range>] = [live]
  const earlier: Array<typeof latest> = []
  const add = Effect.fnUntraced(function*(archived: ArchiveNames.Archived) {
    const { index, kind, takenAt } = archived
    const file = yield* location.disk.open(ArchiveNames.pathOf(location, archived), "read")
    const chain = earlier[0] ?? latest
    const { boundary } = chain[0].log
    if (kind === "base") {
      const bytes = Stream.unwrap(NamedFiles.contentsOf(file, yield* SnapshotFile.seedOf(file), index))
      bases.unshift({ index, takenAt: takenAt > 0 ? takenAt : undefined, bytes })
    } else if (index < boundary.index) {
      const range = yield* EntriesFile.open(file)
      if (Log.holds(range.log, boundary)) chain.unshift(range)
      else earlier.unshift([range])
    }
  })
  const files = (yield* Effect.catch(ArchiveNames.list(location), skip)) ?? []
  for (const file of files.toReversed()) yield* Effect.catch(add(file), skip)
  return { latest: joined(latest), earlier: earlier.map(joined), bases, unreadable }
})
