/** Reads part of a file. */
import { closeSync, openSync, readSync } from "node:fs"

/** Returns fewer bytes at the end of the file. Closing the descriptor releases the process's locks on the file. */
export const bytesAt = (file: string, position: number, length: number): Buffer => {
  const [bytes, descriptor] = [Buffer.allocUnsafe(length), openSync(file, "r")]
  try {
    return bytes.subarray(0, readSync(descriptor, bytes, { position }))
  } finally {
    closeSync(descriptor)
  }
}
