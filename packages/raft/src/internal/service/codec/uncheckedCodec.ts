/**
 * Codecs between values and JSON that write and read every value of the right type, whether or not it passes the checks
 * of its schema.
 *
 * To TypeScript a `Schema.Int` is a number, so a handler can return a state that fails a check. The caller has the
 * reply by then, so the state must survive a restart. Fields that the schema does not know are refused all the same.
 */
import * as Schema from "effect/Schema"
import { isExhaustion } from "../resourceErrors.ts"
import * as CompiledParsers from "./compiledParsers.ts"
import { hasOverlap } from "./schemaAst.ts"
import * as StrictDecoder from "./strictDecoder.ts"

export interface Codec {
  /** Gives JSON, in objects and arrays. */
  readonly encode: (value: unknown) => unknown
  readonly decode: (json: unknown) => unknown
}

/** Tries without the checks if it fails with them. The error of the first attempt says more. */
export const retryUnchecked = (parse: CompiledParsers.Parse): (input: unknown) => unknown => (input) => {
  try {
    return parse(input)
  } catch (error) {
    if (isExhaustion(error)) throw error
    try {
      return parse(input, { disableChecks: true })
    } catch {
      throw error
    }
  }
}

/**
 * Makes a parser take that member of a union which has all fields of a value. If there is none, it takes the first one
 * that fits, as schemas do.
 */
export const closestIn = (
  schema: Schema.Codec<unknown, unknown>,
  parse: CompiledParsers.Parse
): CompiledParsers.Parse => {
  if (!hasOverlap(schema)) return parse
  return (input, options) => {
    try {
      return parse(input, { ...options, onExcessProperty: "error" })
    } catch (error) {
      if (isExhaustion(error)) throw error
      return parse(input, options)
    }
  }
}

export const make = (schema: Schema.Codec<unknown, unknown>): Codec => {
  const json = Schema.toCodecJson(schema)
  return {
    encode: retryUnchecked(closestIn(schema, CompiledParsers.encoder(json))),
    decode: retryUnchecked(StrictDecoder.decoder(schema, closestIn(schema, CompiledParsers.decoder(json))))
  }
}
