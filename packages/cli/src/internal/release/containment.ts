/** Keeps writes inside a checkout, whose symbolic links may point anywhere. */
import { existsSync, realpathSync } from "node:fs"
import { dirname, sep } from "node:path"

const resolved = (path: string): string => existsSync(path) ? realpathSync(path) : resolved(dirname(path))

/** Whether `path`, or its nearest existing ancestor, is within `directory` once links are resolved. */
export const isInside = (directory: string, path: string): boolean =>
  (resolved(path) + sep).startsWith(realpathSync(directory) + sep)
