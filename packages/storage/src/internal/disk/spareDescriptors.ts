/**
 * File descriptors that are kept for the storage. A process has a limited number of them, and the connections of
 * clients may use them up. Without a descriptor the storage could not begin its next file, and the node would stop.
 *
 * The limit belongs to the process, and so do the spare descriptors: all storages of a process share them.
 */
import { closeSync, openSync } from "node:fs"
import { devNull } from "node:os"

/** Beginning a log file while a snapshot is taken needs four. */
const wanted = 8

const spares: Array<number> = []

/** Opens spare descriptors as far as the limit allows. */
export const refill = (): void => {
  try {
    while (spares.length < wanted) spares.push(openSync(devNull, "r"))
  } catch {
    // The next refill may succeed.
  }
}

/** Whether the error means that the process or the system has no descriptor left. */
export const isExhausted = (code: unknown): boolean => code === "EMFILE" || code === "ENFILE"

/**
 * Opens a file with one of the spare descriptors. It blocks, so that no new connection can take the descriptor first.
 * Throws if there is none left.
 */
export const openWithSpare = (path: string, flags: string, mode: number): number => {
  const spare = spares.pop()
  if (spare !== undefined) closeSync(spare)
  return openSync(path, flags, mode)
}
