/**
 * Lowers the limits of a node to what its transport and its storage can carry.
 *
 * A command that is too large for a message would stop the cluster: it would be in the leader's log, no follower could
 * get it, and nothing after it could be committed. A command that is too large for the storage would stop the node.
 */
import * as Effect from "effect/Effect"
import type { Options } from "../../RaftConfig.ts"
import type { Storage } from "../../Storage.ts"
import type { Connection } from "../../Transport.ts"

/**
 * The most bytes that a message or the disk needs for an entry besides its content: they store its end and its term.
 */
const bytesPerEntry = 20

/** Returns the limits to use, and logs a warning if commands have to be smaller than `maxCommandBytes`. */
export const fit = (
  config: Options,
  { maxEntryBytes: sendable = Number.POSITIVE_INFINITY }: Pick<Connection, "maxEntryBytes">,
  { maxEntryBytes: storable = Number.POSITIVE_INFINITY }: Pick<Storage["Service"], "maxEntryBytes">
): Effect.Effect<Options> => {
  const most = Math.max(1, Math.min(sendable, storable))
  const half = Math.ceil(most / 2)
  const { maxCommandBytes, maxEntriesPerMessage, maxMessageBytes, snapshotChunkBytes } = config
  const fitted: Options = {
    ...config,
    maxCommandBytes: Math.min(maxCommandBytes, most),
    maxMessageBytes: Math.min(maxMessageBytes, half),
    maxEntriesPerMessage: Math.min(maxEntriesPerMessage, Math.ceil(half / bytesPerEntry)),
    snapshotChunkBytes: Math.min(snapshotChunkBytes, Math.max(1, sendable))
  }
  if (maxCommandBytes <= most) return Effect.succeed(fitted)
  const advice = sendable <= storable
    ? "the transport carries no larger ones. Raise its limit on all nodes (maxFrameBytes of TcpTransport)"
    : "the storage takes no larger ones. Raise its limit on all nodes (maxRecordBytes of FileStorage)"
  const warning = `maxCommandBytes is ${maxCommandBytes}, but commands can have ${most} bytes at most: ${advice}`
  return Effect.as(Effect.logWarning(warning), fitted)
}
