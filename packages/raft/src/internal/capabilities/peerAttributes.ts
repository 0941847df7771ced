/**
 * The peer metadata attributes that describe a node's commands (`commandCompatibility.ts`). Peer metadata is limited to
 * 4 KiB, so the handshake omits these attributes if the node's capabilities need the space.
 */
import * as Text from "../../shared/Text.ts"

export type Attributes = Readonly<Record<string, string>>

export const commandsAttribute = "effect-raft/commands"
export const requiredAttribute = "effect-raft/required"
export const digestsAttribute = "effect-raft/digests"

/**
 * The total size of the names and values in bytes. As in the TCP transport, each string has a two-byte length prefix.
 */
export const sizeOf = (attributes: Attributes): number =>
  Object.entries(attributes).flat().reduce((sum, text) => sum + 2 + Text.encode(text).length, 0)

/** The attribute in which a node advertises what it supports; see `peerHandshake.ts`. */
export const libraryAttribute = "effect-raft"

/** Like `capabilitiesOf`, but still URI-encoded. */
export const abilitiesOf = ({ attributes }: { readonly attributes: Attributes }): ReadonlyArray<string> =>
  (attributes[libraryAttribute] ?? "").split(" ").slice(2)

/** The capabilities, flags and service kinds that a member advertises. */
export const capabilitiesOf = (member: { readonly attributes: Attributes }): ReadonlyArray<string> =>
  abilitiesOf(member).flatMap((word) => {
    try {
      return decodeURIComponent(word)
    } catch {
      return []
    }
  })
