/**
 * JSON codecs that encode and decode every value of the right type, even if it fails its schema's checks.
 *
 * To TypeScript a `Schema.Int` is just a number, so a handler can return a state that fails a check. The caller already
 * has the reply by then, so the state must survive a restart. Unknown fields are still rejected.
 */
import * as Schema from "effect/Schema"
import { isExhaustion } from "../../../primitives/resourceErrors.ts"
import { hasCheckedKeys, hasOverlap } from "../../ast/schemaAst.ts"
import * as CompiledParsers from "./compiledParsers.ts"
import * as StrictDecoder from "./strictDecoder.ts"

type Convert = (input: unknown) => unknown

export interface Codec {
  /** Returns a JSON value, not a string. */
  readonly encode: (value: unknown) => unknown
  readonly decode: (json: unknown) => unknown
}

/**
 * Retries with checks disabled if parsing fails. If that fails too, throws the first error, which is more informative.
 * `byParts`, which converts the input one part at a time, is tried before checks are disabled for the whole input.
 */
export const retryUnchecked = (parse: CompiledParsers.Parse, byParts?: Convert): Convert => (input) => {
  try {
    return parse(input)
  } catch (error) {
    if (isExhaustion(error)) throw error
    try {
      if (byParts !== undefined) return byParts(input)
    } catch (second) {
      if (isExhaustion(second)) throw second
    }
    try {
      return parse(input, { disableChecks: true })
    } catch (last) {
      throw isExhaustion(last) ? last : error
    }
  }
}

/**
 * Makes a parser prefer the union member that declares all of a value's fields. If there is none, it takes the first
 * matching member, as schemas normally do. The default of `isNeeded` misses some overlaps between members, such as
 * those between nested unions. Do not fix that default: old log entries must replay with the same result.
 */
export const closestIn = (
  schema: Schema.Codec<unknown, unknown>,
  parse: CompiledParsers.Parse,
  isNeeded = hasOverlap(schema)
): CompiledParsers.Parse => {
  if (!isNeeded) return parse
  return (input, options) => {
    try {
      return parse(input, { ...options, onExcessProperty: "error" })
    } catch (error) {
      if (isExhaustion(error)) throw error
      return parse(input, options)
    }
  }
}

const decoderOf = (schema: Schema.Codec<unknown, unknown>, byParts?: Convert): Convert =>
  retryUnchecked(
    StrictDecoder.decoder(schema, closestIn(schema, CompiledParsers.decoder(Schema.toCodecJson(schema)))),
    byParts
  )

export const make = (schema: Schema.Codec<unknown, unknown>): Codec => ({
  encode: retryUnchecked(closestIn(schema, CompiledParsers.encoder(Schema.toCodecJson(schema)))),
  decode: decoderOf(schema)
})

/**
 * Makes a parser retain the record keys that fail their check. Effect treats such a key as an undeclared field, unless
 * checks are disabled.
 */
export const retainingKeys = (
  schema: Schema.Codec<unknown, unknown>,
  parse: CompiledParsers.Parse,
  byParts?: Convert
): Convert => {
  const closest = closestIn(schema, parse)
  return retryUnchecked(
    hasCheckedKeys(schema.ast)
      ? (input, options) =>
        options === undefined ? parse(input, { onExcessProperty: "error" }) : closest(input, options)
      : closest,
    byParts
  )
}

/** Like `make`, but also encodes the record keys that fail their check. Snapshots use this codec. */
export const lossless = (schema: Schema.Codec<unknown, unknown>, byParts?: Codec): Codec => ({
  encode: retainingKeys(schema, CompiledParsers.encoder(Schema.toCodecJson(schema)), byParts?.encode),
  decode: decoderOf(schema, byParts?.decode)
})
