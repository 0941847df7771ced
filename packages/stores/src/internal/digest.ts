/** Stands for a text that the cluster no longer keeps, so that it is recognized if it comes again. */
import { crc32 } from "effect-raft/shared/Checksum"
import * as Text from "effect-raft/shared/Text"

export const digestOf = (text: string): string => String(crc32(Text.encode(text)))

/** Names a request, a reply or a note. The id alone is not enough, because another one may have it. */
export const nameOf = ({ id, text }: { readonly id: string; readonly text: string }): string =>
  `${id} ${digestOf(text)}`
