/**
 * The peer metadata attributes that describe a node's commands (`commandCompatibility.ts`). The handshake omits them if
 * the node's capabilities need the space, because peer metadata is limited to 4 KiB.
 */
import * as Text from "../../shared/Text.ts"

export type Attributes = Readonly<Record<string, string>>

export const commandsAttribute = "effect-raft/commands"
export const requiredAttribute = "effect-raft/required"
export const digestsAttribute = "effect-raft/digests"

/** The size of the names and values in bytes, each with the two-byte length prefix that the TCP transport counts. */
export const sizeOf = (attributes: Attributes): number =>
  Object.entries(attributes).flat().reduce((sum, text) => sum + 2 + Text.encode(text).length, 0)
