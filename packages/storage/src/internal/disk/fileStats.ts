/**
 * File sizes and ages for metrics. The calls block, but only for microseconds. The storage does not depend on them: a
 * missing file has size 0 and no age.
 */
import { readdirSync, type Stats, statSync } from "node:fs"
import { join } from "node:path"

const statsOf = (path: string): Stats | undefined => {
  try {
    return statSync(path)
  } catch {
    return undefined
  }
}

export const bytesOf = (paths: ReadonlyArray<string>): number =>
  paths.reduce((sum, path) => sum + (statsOf(path)?.size ?? 0), 0)

/** The total size of the files directly in the directory. */
export const bytesIn = (directory: string): number => {
  try {
    return bytesOf(readdirSync(directory).map((name) => join(directory, name)))
  } catch {
    return 0
  }
}

/** When the file was last modified, in whole milliseconds since the epoch. */
export const modifiedAt = (path: string): number | undefined => statsOf(path)?.mtime.getTime()

/** Milliseconds since the file was last modified. Negative if the clock has since been set back. */
export const ageOf = (path: string, now: number): number | undefined => {
  const changed = statsOf(path)?.mtimeMs
  return changed === undefined ? undefined : now - changed
}
