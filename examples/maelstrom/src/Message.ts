/**
 * Maelstrom's messages: one JSON object per line, from `src` to `dest`. A body's header has its type, its ID, and the
 * ID of the message that it replies to.
 */
import { Option, Schema } from "effect"

export type Body = Readonly<Record<string, unknown>>

export interface Message {
  readonly src: string
  readonly dest: string
  readonly body: Body
}

const Line = Schema.fromJsonString(Schema.Struct({
  src: Schema.NonEmptyString,
  dest: Schema.NonEmptyString,
  body: Schema.Record(Schema.String, Schema.Unknown)
}))

const Header = Schema.Struct({
  type: Schema.String,
  msg_id: Schema.optionalKey(Schema.Int),
  in_reply_to: Schema.optionalKey(Schema.Int)
})
export type Header = typeof Header.Type

const decodeLine = Schema.decodeUnknownOption(Line)
const decodeHeader = Schema.decodeUnknownOption(Header)
const decodeId = Schema.decodeUnknownOption(Schema.Struct({ msg_id: Schema.Int }))

/** Parses a line; undefined if it is not a message. */
export const parse = (line: string): Message | undefined => Option.getOrUndefined(decodeLine(line))

export const print = ({ body, dest, src }: Message): string => JSON.stringify({ src, dest, body })

/** The header of a body; undefined if it is malformed. */
export const headerOf = (body: Body): Header | undefined => Option.getOrUndefined(decodeHeader(body))

/** The message ID, which a reply echoes. It can be valid even if the rest of the body is malformed. */
export const idOf = (body: Body): number | undefined => Option.getOrUndefined(decodeId(body))?.msg_id
