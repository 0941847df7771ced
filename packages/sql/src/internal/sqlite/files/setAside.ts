/**
 * Moves a database that the node no longer uses to a numbered file in the same directory, with its WAL and checkpoint
 * record.
 */
import { existsSync, readdirSync, renameSync, rmSync } from "node:fs"
import { basename, dirname, join } from "node:path"
import { readRequirement, recordPath } from "./checkpointRecord.ts"

/**
 * Why a database was set aside.
 *
 * - `replaced`: the log and a snapshot can rebuild the data. The newest `maxReplaced` files are kept.
 * - `tied`: no majority agreed on the data, so this copy may be the correct one. It has its own `maxReplaced` files.
 * - `orphaned`: the file may be the only copy of some writes, so the node never deletes it. Such a file usually results
 *   from an operator's action, such as a restore or a disaster recovery.
 */
export type Category = typeof categories[number]

const categories = ["replaced", "tied", "orphaned"] as const

export const maxReplaced = 2

const numbersOf = (prefix: string): ReadonlyArray<number> => {
  const start = basename(prefix)
  const numbers = readdirSync(dirname(prefix)).flatMap((name) =>
    name.startsWith(start) ? /^([1-9]\d{0,14})(?:-wal)?$/.exec(name.slice(start.length))?.[1] ?? [] : []
  )
  return [...new Set(numbers.map(Number))].sort((left, right) => left - right)
}

const prefixOf = (file: string, category: Category): string => `${file}-raft-${category}-`

/** The files that were set aside from `file`, including their WAL files. */
export const listSetAside = (file: string): ReadonlyArray<string> =>
  readdirSync(dirname(file))
    .filter((name) => categories.some((category) => name.startsWith(prefixOf(basename(file), category))))
    .sort()
    .map((name) => join(dirname(file), name))

/** Sets aside `source`, which must be closed, under a name derived from `file`. Returns the new path. */
export const setAside = (source: string, file: string, category: Category): string => {
  const prefix = prefixOf(file, category)
  const numbers = numbersOf(prefix)
  const target = `${prefix}${(numbers.at(-1) ?? 0) + 1}`
  // The database moves first, so that a crash never leaves it in place without its WAL.
  for (const part of ["", "-wal"]) if (existsSync(source + part)) renameSync(source + part, target + part)
  // Move the checkpoint record too. It may be the only evidence of damage, because SQLite deletes the WAL at close.
  if (readRequirement(source).index > 0) renameSync(recordPath(source), recordPath(target))
  else rmSync(recordPath(target), { force: true })
  rmSync(`${source}-shm`, { force: true })
  const expired = category !== "orphaned" ? numbers.slice(0, Math.max(0, numbers.length + 1 - maxReplaced)) : []
  for (const number of expired) {
    for (const part of ["", "-wal", "-shm"]) rmSync(`${prefix}${number}${part}`, { force: true })
    rmSync(recordPath(`${prefix}${number}`), { force: true })
  }
  return target
}
