/**
 * The permissions of new files and directories. They contain the application's data, so only their owner has any.
 */
import { closeSync, existsSync, openSync } from "node:fs"

export const fileMode = 0o600
export const directoryMode = 0o700

/**
 * Creates an empty file, unless it exists. It never opens an existing file, because closing that descriptor would
 * release the locks of this process.
 */
export const createFile = (path: string): void => {
  try {
    closeSync(openSync(path, "wx", fileMode))
  } catch (cause) {
    if (!existsSync(path)) throw cause
  }
}
