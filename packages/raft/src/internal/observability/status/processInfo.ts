/** The version and disk usage that a node reports in its status and metrics. */
import type { Storage } from "../../../Storage.ts"
import { release } from "./version.ts"

export interface ProcessInfo {
  /** The effect-raft version that the node runs. */
  readonly release?: string
  /** The disk space used by the node's data, in bytes. Absent if the storage does not report it. */
  readonly dataBytes?: number
}

/** Formats the effect-raft version, followed by the application's `version` attribute if it is set. */
export const describeVersion = ({ version }: Readonly<Record<string, string>>): string =>
  `effect-raft ${release}${version === undefined ? "" : `, version ${version}`}`

/** How long the data size is cached, in milliseconds. */
const maxAge = 1000

/** Omits the size if measuring it throws. The loop reads the status, and such an error must not stop the loop. */
const reportOf = (size: () => number): ProcessInfo => {
  try {
    const dataBytes = Math.round(size())
    return Number.isSafeInteger(dataBytes) && dataBytes >= 0 ? { release, dataBytes } : { release }
  } catch {
    return { release }
  }
}

/** Caches the size, because measuring it takes system calls and some applications read the status per request. */
export const make = (
  storage: Pick<Storage["Service"], "size">,
  now: () => number,
  stateBytes?: () => number
): () => ProcessInfo => {
  if (storage.size === undefined && stateBytes === undefined) return () => ({ release })
  const size = () => (storage.size?.() ?? 0) + (stateBytes?.() ?? 0)
  let report = reportOf(size)
  let measuredAt = now()
  return () => {
    if (now() - measuredAt >= maxAge) {
      report = reportOf(size)
      measuredAt = now()
    }
    return report
  }
}
