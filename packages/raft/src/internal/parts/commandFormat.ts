/**
 * Identifies the state machine of a command by its first bytes.
 *
 *     typed services    [ …
 *     a part            0xFF "P" │ size 1 │ ID │ command
 *
 * A part that defines `recognizes`, such as SQL, identifies its own commands and gets no prefix. An existing log
 * therefore stays valid when an application adds SQL to its typed services, or typed services to SQL.
 */
import * as Bytes from "../../shared/Bytes.ts"
import * as Text from "../../shared/Text.ts"

const marker = Uint8Array.of(0xff, 0x50)

export const maxIdBytes = 255

export const prefixOf = (id: string): Uint8Array => {
  const name = Text.encode(id)
  return Uint8Array.of(...marker, name.length, ...name)
}

export const startsWith = (command: Uint8Array, prefix: Uint8Array): boolean =>
  prefix.every((byte, offset) => command[offset] === byte)

/** Returns the ID in a command's prefix; undefined if it has no prefix. */
export const idIn = (command: Uint8Array): string | undefined => {
  const start = marker.length + 1
  const end = start + (command[marker.length] ?? 0)
  if (!startsWith(command, marker) || end === start || end > command.length) return undefined
  try {
    return Text.decode(command.subarray(start, end))
  } catch {
    return undefined
  }
}

export const withPrefix = (prefix: Uint8Array, command: Uint8Array): Uint8Array =>
  prefix.length === 0 ? command : Bytes.concat([prefix, command])
