/**
 * A JSON codec for side-channel messages. Newer versions may send unknown messages, so a message that does not match
 * the schema is ignored.
 */
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Text from "../../shared/Text.ts"

const textOf = Option.liftThrowable(Text.decode)

export interface JsonChannel<Message> {
  readonly write: (message: Message) => Uint8Array
  readonly read: (bytes: Uint8Array) => Option.Option<Message>
}

export const make = <Message>(schema: Schema.Codec<Message, unknown>): JsonChannel<Message> => {
  const json = Schema.fromJsonString(schema)
  const encode = Schema.encodeSync(json)
  const decode = Schema.decodeUnknownOption(json)
  return {
    write: (message) => Text.encode(encode(message)),
    read: (bytes) => Option.flatMap(textOf(bytes), decode)
  }
}
