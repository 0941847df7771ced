/**
 * Clamps a node's size limits to what its transport and storage support.
 *
 * A command too large for a message would stall the cluster: it would be in the leader's log, no follower could receive
 * it, and no later entry could commit. A command too large for the storage would stop the node.
 */
import * as Effect from "effect/Effect"
import type { Options } from "../../RaftConfig.ts"
import type { Storage } from "../../Storage.ts"
import type { Connection } from "../../Transport.ts"

/** The maximum overhead of an entry (its end offset and term) in a message or on disk, in bytes. */
const bytesPerEntry = 20

/** Returns the clamped limits, and logs a warning if `maxCommandBytes` had to be lowered. */
export const fit = (
  config: Options,
  { maxEntryBytes: sendable = Number.POSITIVE_INFINITY }: Pick<Connection, "maxEntryBytes">,
  { maxEntryBytes: storable = Number.POSITIVE_INFINITY }: Pick<Storage["Service"], "maxEntryBytes">
): Effect.Effect<Options> => {
  const maxBytes = Math.max(1, Math.min(sendable, storable))
  const half = Math.ceil(maxBytes / 2)
  const { maxCommandBytes, maxEntriesPerMessage, maxMessageBytes, snapshotChunkBytes } = config
  const fitted: Options = {
    ...config,
    maxCommandBytes: Math.min(maxCommandBytes, maxBytes),
    maxMessageBytes: Math.min(maxMessageBytes, half),
    maxEntriesPerMessage: Math.min(maxEntriesPerMessage, Math.ceil(half / bytesPerEntry)),
    snapshotChunkBytes: Math.min(snapshotChunkBytes, Math.max(1, sendable))
  }
  if (maxCommandBytes <= maxBytes) return Effect.succeed(fitted)
  const advice = sendable <= storable
    ? "that is the transport's limit. Raise it on all nodes (maxFrameBytes of TcpTransport)"
    : "that is the storage's limit. Raise it on all nodes (maxRecordBytes of FileStorage)"
  const warning = `maxCommandBytes is ${maxCommandBytes}, but commands are limited to ${maxBytes} bytes: ${advice}`
  return Effect.as(Effect.logWarning(warning), fitted)
}
