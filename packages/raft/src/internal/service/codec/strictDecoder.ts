/**
 * Decodes JSON of the log and of snapshots, and refuses what this release would lose.
 *
 * Schemas pass over fields that they do not have. A node that did so would lose what another release has written, and
 * would no longer have the state of the others.
 */
import * as Equal from "effect/Equal"
import * as Schema from "effect/Schema"
import { lineOf } from "../../primitives/defects.ts"
import { isExhaustion } from "../resourceErrors.ts"
import * as CompiledParsers from "./compiledParsers.ts"
import * as KnownFields from "./knownFields.ts"
import { isTransparent } from "./schemaAst.ts"

/** Says that JSON fits a schema, and has a field that the schema does not know. The message says where. */
export class UnknownField extends Error {}

/**
 * Makes the function that decodes the JSON of a schema. It gives what `parse` gives, or throws `UnknownField`.
 *
 * Most JSON passes a quick test of its fields. It is important for values that are nested deeply, because to decode
 * them strictly takes more of the stack.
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
      // A transformation of the schema may itself add fields that the type does not have.
      if (comesBack(json, () => encode(value, options))) return value
      throw isExhaustion(error) ? error : new UnknownField(lineOf(error))
    }
    return value
  }
}

/** Whether a value has all that was in the JSON. */
const comesBack = (json: unknown, encode: () => unknown): boolean => {
  try {
    return Equal.equals(JSON.parse(JSON.stringify(encode())), json)
  } catch {
    return false
  }
}
