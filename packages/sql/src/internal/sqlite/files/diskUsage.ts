/** Measures a database's disk usage, and checks its free space. */
import * as FreeSpace from "@effect-raft/storage/shared/FreeSpace"
import { readdirSync, statfsSync } from "node:fs"
import { basename, dirname, join } from "node:path"
import { sizeOfFile } from "./inspectFile.ts"

/** The free space reserved for WAL growth, in addition to the space for a second copy of the database. */
const reserve = 64 * 1024 * 1024

/** The bytes of the database, its WAL, its temporary files and the files that were set aside. */
export const diskUsage = (file: string): number => {
  const directory = dirname(file)
  const prefix = `${basename(file)}-raft-`
  try {
    const others = readdirSync(directory).filter((name) => name.startsWith(prefix)).map((name) => join(directory, name))
    return [file, `${file}-wal`, `${file}-shm`, ...others].reduce((sum, path) => sum + sizeOfFile(path), 0)
  } catch {
    // The directory is gone or unreadable, which `FileGuard` reports.
    return 0
  }
}

const inMebibytes = (bytes: number): string => `${Math.floor(bytes / 1024 / 1024)} MiB`

/** The free space on the database's volume. */
export const freeBytes = (file: string): number => FreeSpace.bytesOf(statfsSync(dirname(file)))

/** Returns a warning if the database's volume cannot take the second copy that a restore or `VACUUM` writes. */
export const lackOfSpace = (file: string): string | undefined => {
  const free = freeBytes(file)
  const needed = sizeOfFile(file) + sizeOfFile(`${file}-wal`) + reserve
  return free >= needed
    ? undefined
    : `the disk of ${file} is almost full: ${inMebibytes(free)} free, and another copy of the database needs ${
      inMebibytes(needed)
    }. Free up space, or the node will stop`
}
