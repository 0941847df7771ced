/** The names of archived files. A name has everything that retention needs, so a node never opens these files. */
import * as Effect from "effect/Effect"
import { join } from "node:path"
import type { Disk } from "../disk/disk.ts"
import { pathsAt } from "../disk/pathsAt.ts"

export interface Archived {
  /** A `base` is a snapshot from which a replay can start. */
  readonly kind: "base" | "entries"
  /** The index of a base, or the index before the first entry. */
  readonly index: number
  /** The index and term of the last entry. */
  readonly last: number
  readonly term: number
  readonly bytes: number
  /** The archive's clock when the file was added. */
  readonly addedAt: number
  /** When a base was taken, in Unix milliseconds. 0 if unknown. */
  readonly takenAt: number
}

/** The archive's directory, and the disk ID of its log. Files of another log are neither read nor deleted. */
export interface Location {
  readonly disk: Disk
  readonly directory: string
  readonly incarnation: number
}

export const inDirectory = (directory: string): string => join(directory, "archive")

export const besideDatabase = (file: string): string => `${file}-archive`

const nameOf = (incarnation: number, { addedAt, bytes, index, kind, last, takenAt, term }: Archived): string =>
  `${[index, last, term, bytes, addedAt, takenAt, incarnation].join("-")}.${kind}`

export const pathOf = ({ directory, incarnation }: Location, file: Archived): string =>
  join(directory, nameOf(incarnation, file))

/** Lists the files in log order. */
export const list = Effect.fnUntraced(function*({ directory, disk, incarnation }: Location) {
  const names = (yield* disk.exists(directory)) ? yield* disk.list(directory) : []
  return names.flatMap((name) => {
    const [index = 0, last = 0, term = 0, bytes = 0, addedAt = 0, takenAt = 0] = name.split("-").map(Number)
    const kind = name.endsWith(".base") ? "base" : "entries"
    const file: Archived = { kind, index, last, term, bytes, addedAt, takenAt }
    return nameOf(incarnation, file) === name ? [file] : []
  }).sort((one, other) => one.index - other.index || one.last - other.last)
})

/** The paths of the files that other logs have left in the directory. */
export const ofOtherLogs = ({ directory, disk, incarnation }: Location) =>
  pathsAt(disk, `${directory}/`, (name) => /\.(?:base|entries)$/.test(name) && !name.includes(`-${incarnation}.`))
