/** Normalizes a data path that was read from configuration. */
import * as Environment from "effect-raft/Environment"
import { existsSync } from "node:fs"

/** Strips the quotes that Docker leaves around values in an env file, unless the quoted path exists. */
export const configuredPath = (path: string): string => existsSync(path) ? path : Environment.clean(path)
