/** JSON codecs for the payloads, replies and errors of a service, as exchanged with remote clients. */
import type * as Schema from "effect/Schema"
import * as LosslessCodec from "../../service/codec/losslessCodec.ts"
import * as PayloadEncoder from "../../service/codec/payloadEncoder.ts"
import * as StrictDecoder from "../../service/codec/strictDecoder.ts"
import type { Codec } from "../../service/codec/uncheckedCodec.ts"
import type { Described } from "../../service/registry.ts"

/** The codecs of one command or query. Each function throws if the value does not match the schema. */
export interface Operation {
  /** The operation's name in the log, which differs from its tag if a node runs several services. */
  readonly name: string
  readonly payload: Codec
  /** Strips all fields from a payload that is declared empty. Undefined for any other payload schema. */
  readonly prune?: ReturnType<typeof PayloadEncoder.prunerOf>
  readonly success: Codec
  readonly error: Codec | undefined
}

const strictResults = new WeakSet<object>()

/**
 * Marks the schema of a result that is used for read-modify-write. A client rejects such a result if it has a field
 * unknown to the client's version, because the write would erase that field.
 */
export const strict = <S extends Schema.Top>(success: S): S => {
  strictResults.add(success)
  return success
}

const resultCodecOf = (success: Schema.Codec<unknown, unknown>): Codec => {
  const codec = LosslessCodec.make(success)
  return strictResults.has(success) ? { ...codec, decode: StrictDecoder.decoder(success, codec.decode) } : codec
}

/** Returns the commands and queries of a service, by tag. */
export const of = ({ commands, prefix = "", queries }: Described) => {
  const all = (operations: Described["commands"]): ReadonlyMap<string, Operation> =>
    new Map(
      Object.entries(operations).map(([tag, { error, payload, success }]) => [tag, {
        name: prefix + tag,
        payload: PayloadEncoder.make(payload),
        prune: PayloadEncoder.prunerOf(payload),
        success: resultCodecOf(success),
        error: error === undefined ? undefined : LosslessCodec.make(error)
      }])
    )
  return { commands: all(commands), queries: all(queries) }
}
