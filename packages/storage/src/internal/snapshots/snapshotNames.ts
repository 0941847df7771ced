/** Snapshot file names. A name contains the snapshot's last index, size and checksum, so names sort by index. */
import type { Log } from "effect-raft/engine"
import type { SnapshotTaken } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import { join } from "node:path"
import { Disk } from "../disk/disk.ts"
import { corrupt } from "../disk/file.ts"

/** The temporary file for a snapshot that is being taken. */
export const takenTempName = "taken.draft"

/** The temporary file for a snapshot that is being received. */
export const receivedTempName = "received.draft"

const suffix = ".snapshot"
const indexDigits = 16

export const nameOf = (index: number, { checksum, size }: SnapshotTaken): string =>
  `${String(index).padStart(indexDigits, "0")}-${size}-${checksum.toString(16).padStart(8, "0")}${suffix}`

export const isName = (name: string): boolean => name.endsWith(suffix)

/** Parses the snapshot's last index from its file name. */
export const indexIn = (name: string): number => Number(name.slice(0, indexDigits))

/** The inverse of `nameOf`. Undefined for any other name. */
export const parse = (name: string): SnapshotTaken & { readonly index: number } | undefined => {
  const [, size, checksum = ""] = name.split(/[-.]/)
  const found = { index: indexIn(name), size: Number(size), checksum: Number.parseInt(checksum, 16) }
  return nameOf(found.index, found) === name ? found : undefined
}

/** Checks a directory that has no log. Fails if it has a snapshot, because the log must then have been lost. */
export const assertNone = Effect.fnUntraced(function*(directory: string) {
  const found = (yield* (yield* Disk).list(directory)).find(isName)
  if (found !== undefined) return yield* corrupt(join(directory, found), 0, "found a snapshot but no log")
})

/**
 * Fails if a snapshot includes entries after `last`, the last index of a sole voter's log. `current` is the snapshot
 * that the log references.
 */
export const assertNoneAfter = Effect.fnUntraced(function*(directory: string, last: number, current?: Log.Snapshot) {
  const names = yield* (yield* Disk).list(directory)
  const found = names.toSorted().findLast((name) => (parse(name)?.index ?? 0) > last)
  if (found === undefined) return
  const isLogUsable = current === undefined || current.size === 0 || names.includes(nameOf(current.index, current))
  const accept = isLogUsable ? ". Only if no voter was added, you can accept the loss by moving that snapshot away" : ""
  const detail = `the log has lost the committed entries after ${last}, but ${found} includes entry ${indexIn(found)}. `
    + "If voters were added since the log's last entry, replace this node. Otherwise put the missing log files back, "
    + "or run `effect-raft doctor` for recovery steps"
  return yield* corrupt(directory, 0, detail + accept)
})
