/**
 * A round-trip check that copies an ordinary value (`converter.ts`) instead of encoding and decoding it. Any other
 * value, and any invalid value, takes the round trip, so the verdicts and messages are those of the round trip.
 */
import * as DateTime from "effect/DateTime"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import { tryOr } from "../../primitives/resourceErrors.ts"
import { mayLoseContent } from "../../schema/codec/lossless/ambiguousUnions.ts"
import * as Converter from "../../schema/codec/ordinary/converter.ts"
import { classCodecOf } from "../../schema/codec/parsers/classCodec.ts"
import * as CompiledParsers from "../../schema/codec/parsers/compiledParsers.ts"
import { runsCode } from "./constructorCheck.ts"
import * as RoundTripCheck from "./roundTripCheck.ts"
import type { Accept } from "./stateRule.ts"

const hasFields = (object: Converter.Fields, fields: Converter.Fields): boolean =>
  Object.keys(fields).every((name) => object[name] === fields[name])

const copies: Converter.Target = {
  date: (millis) => new Date(millis),
  utc: (millis) => DateTime.makeUnsafe(millis),
  some: Option.some,
  instance: (ast, struct) => {
    const codec = classCodecOf(ast)
    const isPlain = new WeakMap<object, boolean>()
    return (original, fields) => {
      const prototype = Reflect.getPrototypeOf(original)
      if (codec === undefined || prototype === null) return undefined
      if (!isPlain.has(prototype)) isPlain.set(prototype, !runsCode(original, struct))
      if (isPlain.get(prototype) !== true) return undefined
      const copy: Converter.Fields = Object(codec.decode(fields))
      return Reflect.getPrototypeOf(copy) === prototype && hasFields(copy, fields) ? copy : undefined
    }
  },
  empty: (struct, value) => {
    const restored = tryOr(() => RoundTripCheck.make(struct)(undefined, value, { invalid: undefined }), undefined)
    return hasFields(Object(restored), value) ? value : undefined
  }
}

/** Creates a function that returns what the round trip of a valid value would, or undefined if in doubt. */
export const copierOf = (ast: SchemaAST.AST): Converter.Convert | undefined => {
  const convert = Converter.make(ast, copies)
  if (convert === undefined || mayLoseContent(ast)) return undefined
  const isValid = CompiledParsers.guard(Schema.make(ast))
  return (value) =>
    tryOr(() => {
      const copy = convert(value)
      return copy !== undefined && isValid(copy) ? copy : undefined
    }, undefined)
}

/** Has the same results as `RoundTripCheck.make`. */
export const make = (ast: SchemaAST.AST): Accept => {
  const copy = copierOf(ast)
  const roundTrip = RoundTripCheck.make(ast)
  return copy === undefined ? roundTrip : (before, after, findings) => copy(after) ?? roundTrip(before, after, findings)
}
