/**
 * What a node tells of its program and its disk, in its status and its metrics.
 */
import type { Storage } from "../../../Storage.ts"
import { release } from "./version.ts"

export interface ProcessInfo {
  /** The release of effect-raft that the node runs. */
  readonly release?: string
  /** How many bytes the node's data takes on its disk. Absent if the storage does not tell. */
  readonly dataBytes?: number
}

/** Names the program of a node that has these attributes. */
export const programOf = ({ version }: Readonly<Record<string, string>>): string =>
  `effect-raft ${release}${version === undefined ? "" : `, version ${version}`}`

/** How old the size of the data may be, in milliseconds. */
const maxAge = 1000

/** The loop of the node needs its status, so a storage that cannot tell its size must not stop it. */
const reportOf = (size: () => number): ProcessInfo => {
  try {
    const dataBytes = Math.round(size())
    return Number.isSafeInteger(dataBytes) && dataBytes >= 0 ? { release, dataBytes } : { release }
  } catch {
    return { release }
  }
}

/** The storage asks the system for the size, and some programs ask for the status with each request. */
export const make = ({ size }: Pick<Storage["Service"], "size">, now: () => number): () => ProcessInfo => {
  if (size === undefined) return () => ({ release })
  let [report, measuredAt] = [reportOf(size), now()]
  return () => {
    if (now() - measuredAt >= maxAge) [report, measuredAt] = [reportOf(size), now()]
    return report
  }
}
