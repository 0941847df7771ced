/**
 * What the system knows of files without reading them. These calls block, but only for microseconds. They serve the
 * metrics, and the storage does not depend on them: a file that is gone has no bytes and no age.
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

/** The bytes of all files that stand in the directory itself. */
export const bytesIn = (directory: string): number => {
  try {
    return bytesOf(readdirSync(directory).map((name) => join(directory, name)))
  } catch {
    return 0
  }
}

/** For how many milliseconds nobody has changed the file. Negative if the clock was set back since. */
export const ageOf = (path: string, now: number): number | undefined => {
  const changed = statsOf(path)?.mtimeMs
  return changed === undefined ? undefined : now - changed
}
