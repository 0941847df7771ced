/**
 * The names of snapshot files in a node's directory. A name contains the snapshot's last entry, its size and its
 * checksum, so the names sort in the order of the entries.
 */
import type { SnapshotTaken } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import { join } from "node:path"
import { Disk } from "../disk/disk.ts"
import { corrupt } from "../wal/logScan.ts"

/** The file of a snapshot that is being taken. */
export const takenDraft = "taken.draft"

/** The file of a snapshot that another node sends. */
export const receivedDraft = "received.draft"

const suffix = ".snapshot"
const indexDigits = 16

export const nameOf = (index: number, { checksum, size }: SnapshotTaken): string =>
  `${String(index).padStart(indexDigits, "0")}-${size}-${checksum.toString(16).padStart(8, "0")}${suffix}`

export const isName = (name: string): boolean => name.endsWith(suffix)

/** The index of the last entry in the snapshot of that name. */
export const indexIn = (name: string): number => Number(name.slice(0, indexDigits))

/** Refuses a directory with a snapshot and no log: data that other nodes rely on was lost. */
export const assertNone = Effect.fnUntraced(function*(directory: string) {
  const found = (yield* (yield* Disk).list(directory)).find(isName)
  if (found !== undefined) return yield* corrupt(join(directory, found), 0, "there is a snapshot, but no log")
})
