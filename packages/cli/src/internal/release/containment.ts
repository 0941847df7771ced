/** Prevents writes outside a git checkout. The checkout may contain symbolic links that point anywhere. */
import { existsSync, realpathSync } from "node:fs"
import { dirname, sep } from "node:path"

const resolved = (path: string): string => existsSync(path) ? realpathSync(path) : resolved(dirname(path))

/**
 * Whether `path` is inside `directory`, after resolving links. If `path` does not exist, checks its nearest existing
 * ancestor.
 */
export const isInside = (directory: string, path: string): boolean =>
  (resolved(path) + sep).startsWith(realpathSync(directory) + sep)
