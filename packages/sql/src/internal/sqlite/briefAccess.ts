/** Uses a file for one synchronous task, and closes it. */
import { closeSync, openSync, readSync } from "node:fs"

/** Opens a file for reading. Closing the descriptor releases the process's locks on the file. */
export const withFile = <A>(file: string, use: (descriptor: number) => A): A => {
  const descriptor = openSync(file, "r")
  try {
    return use(descriptor)
  } finally {
    closeSync(descriptor)
  }
}

/** Returns fewer bytes at the end of the file. Releases locks, like `withFile`. */
export const bytesAt = (file: string, position: number, length: number): Buffer => {
  const bytes = Buffer.allocUnsafe(length)
  return bytes.subarray(0, withFile(file, (descriptor) => readSync(descriptor, bytes, { position })))
}
