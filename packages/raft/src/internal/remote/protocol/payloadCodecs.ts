/** JSON codecs for the payloads, replies and errors of a service, as exchanged with remote clients. */
import * as Schema from "effect/Schema"
import { isAmbiguous } from "../../service/codec/ambiguousUnions.ts"
import * as CompiledParsers from "../../service/codec/compiledParsers.ts"
import * as PayloadEncoder from "../../service/codec/payloadEncoder.ts"
import { closestIn } from "../../service/codec/uncheckedCodec.ts"
import type { Described } from "../../service/registry.ts"

/** The codecs of one command or query. Each function throws if the value does not match the schema. */
export interface Operation {
  /** Its name in the log, which differs from its tag if a node runs several services. */
  readonly name: string
  readonly payload: Coder
  /** Removes the fields of an empty payload; undefined for any other payload. */
  readonly prune?: ReturnType<typeof PayloadEncoder.prunerOf>
  readonly success: Coder
  readonly error: Coder | undefined
}

interface Coder {
  readonly encode: (value: unknown) => unknown
  readonly decode: (json: unknown) => unknown
}

const coderOf = (schema: Schema.Codec<unknown, unknown>): Coder => {
  const codec = Schema.toCodecJson(schema)
  return {
    encode: closestIn(schema, CompiledParsers.encoder(codec), isAmbiguous(schema)),
    decode: closestIn(schema, CompiledParsers.decoder(codec), isAmbiguous(schema))
  }
}

/** Returns the commands and queries of a service, by tag. */
export const of = ({ commands, prefix = "", queries }: Described) => {
  const all = (operations: Described["commands"]): ReadonlyMap<string, Operation> =>
    new Map(
      Object.entries(operations).map(([tag, { error, payload, success }]) => [tag, {
        name: prefix + tag,
        payload: { ...coderOf(payload), encode: PayloadEncoder.make(payload) },
        prune: PayloadEncoder.prunerOf(payload),
        success: coderOf(success),
        error: error === undefined ? undefined : coderOf(error)
      }])
    )
  return { commands: all(commands), queries: all(queries) }
}
