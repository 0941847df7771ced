/**
 * Decodes JSON from the log and from snapshots, and rejects fields unknown to this version of the service.
 *
 * Schemas normally ignore undeclared fields. A node that did so would drop data written by another version and diverge
 * from the other nodes.
 */
import * as Equal from "effect/Equal"
import * as Schema from "effect/Schema"
import { isExhaustion } from "../../../primitives/resourceErrors.ts"
import { lineOf } from "../../../reporting/defects.ts"
import * as KnownFields from "../../ast/knownFields.ts"
import { isTransparent } from "../../ast/schemaAst.ts"
import * as CompiledParsers from "./compiledParsers.ts"

/** The JSON matches the schema but has an undeclared field. The message contains the field's path. */
export class UnknownField extends Error {}

/**
 * Creates a decoder that returns the result of `parse` or throws `UnknownField`.
 *
 * Most JSON passes a fast field test and skips the slower strict decode.
 */
export const decoder = (
  schema: Schema.Codec<unknown, unknown>,
  parse: CompiledParsers.Parse = CompiledParsers.decoder(Schema.toCodecJson(schema))
): CompiledParsers.Parse => {
  const codec = Schema.toCodecJson(schema)
  const hasOnlyKnown = isTransparent(schema.ast) ? KnownFields.make(Schema.toEncoded(codec).ast) : () => false
  const strict = CompiledParsers.decoder(codec)
  const encode = CompiledParsers.encoder(codec)
  return (json, options) => {
    const value = parse(json, options)
    if (hasOnlyKnown(json)) return value
    try {
      strict(json, { ...options, onExcessProperty: "error" })
    } catch (error) {
      // Accept the value if it re-encodes to the same JSON. The extra fields then come from the schema's own
      // transformation.
      if (roundTrips(json, () => encode(value, options))) return value
      throw isExhaustion(error) ? error : new UnknownField(lineOf(error))
    }
    return value
  }
}

/** Whether re-encoding the value reproduces the JSON. */
const roundTrips = (json: unknown, encode: () => unknown): boolean => {
  try {
    return Equal.equals(JSON.parse(JSON.stringify(encode())), json)
  } catch (error) {
    if (isExhaustion(error)) throw error
    return false
  }
}
