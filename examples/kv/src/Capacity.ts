/**
 * The limit on client connections. Each uses a file descriptor, and the node must keep enough descriptors for its disk
 * and its peers.
 */
import { Option, Schema } from "effect"

/** The maximum number of clients that this server is designed for. */
const maxConnections = 4096

/** The minimum number of descriptors reserved for the process itself, its disk and its peers. */
const minReserved = 64

const readLimit = Schema.decodeUnknownOption(
  Schema.Struct({ userLimits: Schema.Struct({ open_files: Schema.Struct({ soft: Schema.Number }) }) })
)

/** Returns the connection limit for a process that may open `openFiles` descriptors. */
export const of = (openFiles: number): number =>
  Math.max(1, Math.min(maxConnections, Math.floor(openFiles - Math.max(minReserved, openFiles / 4))))

/** Returns the connection limit for this process, or the maximum if the system has no descriptor limit. */
export const ofProcess = (): number => {
  const found = Option.getOrUndefined(readLimit(process.report.getReport()))
  return found === undefined ? maxConnections : of(found.userLimits.open_files.soft)
}
