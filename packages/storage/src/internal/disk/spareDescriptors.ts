/**
 * A reserve of file descriptors. Client connections may exhaust the process's limit; the storage would then be unable
 * to create its next file, and the node would stop.
 *
 * The limit is per process, so all storages in a process share the reserve.
 */
import { closeSync, openSync } from "node:fs"
import { devNull } from "node:os"

/** The number of spare descriptors. Starting a WAL segment while a snapshot is in progress needs four. */
const reserveSize = 8

const spares: Array<number> = []

/** Opens spare descriptors as far as the limit allows. */
export const refill = (): void => {
  try {
    while (spares.length < reserveSize) spares.push(openSync(devNull, "r"))
  } catch {
    // Continue with fewer spares. The next refill tries again.
  }
}

/** Whether the error means that the process or the system has no descriptor left. */
export const isExhausted = (code: unknown): boolean => code === "EMFILE" || code === "ENFILE"

/**
 * Opens a file using a spare descriptor. The call is synchronous, so that a new connection cannot take the freed
 * descriptor first. Throws if no descriptor is available.
 */
export const openWithSpare = (path: string, flags: string, mode: number): number => {
  const spare = spares.pop()
  if (spare !== undefined) closeSync(spare)
  return openSync(path, flags, mode)
}
