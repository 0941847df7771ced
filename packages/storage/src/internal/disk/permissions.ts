/** Permissions for new files and directories: owner only, because they contain application data. */
import { closeSync, existsSync, openSync } from "node:fs"

export const fileMode = 0o600
export const directoryMode = 0o700

/**
 * Creates an empty file unless it exists. Never opens an existing file, because closing that descriptor would release
 * this process's locks on it.
 */
export const createFile = (path: string): void => {
  try {
    closeSync(openSync(path, "wx", fileMode))
  } catch (cause) {
    if (!existsSync(path)) throw cause
  }
}
