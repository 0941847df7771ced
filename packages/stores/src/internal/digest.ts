/** A checksum of a string. It lets the cluster recognize a retry after the string itself has been deleted. */
import { crc32 } from "effect-raft/shared/Checksum"
import * as Text from "effect-raft/shared/Text"

export const digestOf = (text: string): string => String(crc32(Text.encode(text)))

/** The deduplication ID of a message or reply. It includes the digest because message IDs can collide. */
export const deduplicationIdOf = ({ id, text }: { readonly id: string; readonly text: string }): string =>
  `${id} ${digestOf(text)}`
