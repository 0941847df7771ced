/**
 * Codecs that throw if a union in the user's schema would drop a declared field.
 *
 * Each conversion is reversed and compared with its input. Choosing the best union member cannot replace this check,
 * for two reasons. Logged commands and states must keep using the member that they always used. And for some values,
 * every member drops a field. A schema without an ambiguous union is not checked.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as SchemaIssue from "effect/SchemaIssue"
import * as SchemaTransformation from "effect/SchemaTransformation"
import { tryOr } from "../../../primitives/resourceErrors.ts"
import { messageOf } from "../../../reporting/defects.ts"
import { hasCheckedKeyParts, hasCheckedKeys, hasNumericKeys } from "../../ast/schemaAst.ts"
import * as CompiledParsers from "../parsers/compiledParsers.ts"
import { hasJsonString } from "../parsers/jsonStrings.ts"
import { closestIn, type Codec } from "../parsers/uncheckedCodec.ts"
import {
  choiceTest,
  findAnyLoss,
  findChangedValue,
  findLostField,
  isAmbiguous,
  mayChangeValue,
  mayLoseContent,
  omittingUndefined,
  withoutUndeclared
} from "./ambiguousUnions.ts"
import { findLostNumericKey } from "./declaredData.ts"

type AnySchema = Schema.Codec<unknown, unknown>
type Convert = (input: unknown) => unknown
/** Derives the schema of a serialization format. */
type Derive = (schema: AnySchema) => AnySchema

/** A conversion would lose a declared field or its value. The message contains the field's path. */
export class LostField extends TypeError {}

const failed = Symbol()

const attempt = (convert: Convert, input: unknown): unknown => tryOr(() => convert(input), failed)

/** Makes a parser fail instead of dropping a field, so that a union selects a member that declares all fields. */
const exactly = (parse: CompiledParsers.Parse): Convert => (input) => parse(input, { onExcessProperty: "error" })

interface CheckOptions {
  readonly derive?: Derive
  /**
   * Also rejects a value whose type would change. Snapshots omit this option, because a state may already contain such
   * a value.
   */
  readonly checksTypes?: boolean
}

/** Makes a codec throw `LostField` instead of losing a field. `fallback` is tried if the codec loses a field. */
export const checked = (
  schema: AnySchema,
  codec: Codec,
  fallback?: Codec,
  { checksTypes = false, derive = Schema.toCodecJson }: CheckOptions = {}
): Codec => {
  if (!(checksTypes ? mayLoseContent : isAmbiguous)(schema.ast)) return codec
  const find = checksTypes ? findAnyLoss : findLostField
  // A value that cannot be converted back is not reported here, because its receiver rejects it.
  const lostIn: typeof find = (ast, sent, received) => received === failed ? undefined : find(ast, sent, received)
  const encodedAst = SchemaAST.toEncoded(derive(schema).ast)
  const decodeExactly = exactly(CompiledParsers.decoder(derive(schema)))
  const findLost = {
    encode: ({ decode }: Codec, value: unknown, json: unknown) => lostIn(schema.ast, value, attempt(decode, json)),
    decode: ({ encode }: Codec, json: unknown, value: unknown) => {
      const exact = attempt(decodeExactly, json)
      if (exact !== failed) return lostIn(schema.ast, exact, value)
      const lost = lostIn(encodedAst, json, attempt(encode, value))
      if (lost === undefined) return lost
      // A property that a constructor derives can make the encoder drop a field that the decoder kept.
      const stripped = attempt(() => encode(withoutUndeclared(schema.ast, value)), value)
      return stripped === failed ? lost : lostIn(encodedAst, json, stripped)
    }
  }
  const convert = (direction: keyof Codec): Convert => (input) => {
    const output = codec[direction](input)
    const lost = findLost[direction](codec, input, output)
    if (lost === undefined) return output
    if (fallback !== undefined) {
      const other = attempt(fallback[direction], input)
      if (other !== failed && findLost[direction](fallback, input, other) === undefined) return other
    }
    throw new LostField(`it ${lost}`)
  }
  return { encode: convert("encode"), decode: convert("decode") }
}

/**
 * Like `checked`, for the log's decoder, which takes the first matching union member. A transformation can hide a lost
 * field, for example by filling in a default. So this function also decodes the input with excess fields forbidden, and
 * throws if the two results encode to different JSON.
 */
export const checkedDecoder = (schema: AnySchema, codec: Codec): Convert => {
  if (!isAmbiguous(schema.ast)) return codec.decode
  const { decode } = checked(schema, codec, undefined, { checksTypes: true })
  const json = Schema.toCodecJson(schema)
  const decodeExactly = exactly(CompiledParsers.decoder(json))
  const encode = closestIn(schema, CompiledParsers.encoder(json), true)
  const textOf: Convert = (value) => JSON.stringify(encode(value))
  const hasChoice = choiceTest(schema.ast, SchemaAST.toEncoded(json.ast))
  return (input) => {
    const value = decode(input)
    // Skip the comparison if only one member matches. The comparison would always fail for an encoder that adds a
    // random nonce.
    if (!hasChoice(input)) return value
    const texts = [attempt(textOf, value), attempt(() => textOf(decodeExactly(input)), input)]
    if (texts[0] === texts[1] || texts.includes(failed)) return value
    throw new LostField("an earlier member of a union also matches it. Use tagged members")
  }
}

/** Makes a parser select the union members that keep all declared fields, if there are any. */
const selectingBest = (input: SchemaAST.AST, parse: CompiledParsers.Parse): Convert => {
  const exact = exactly(parse)
  const exactIfStripped: Convert = (value) => exact(withoutUndeclared(input, value))
  return (value) => {
    const whole = attempt(exact, value)
    const best = whole === failed ? attempt(exactIfStripped, value) : whole
    return best === failed ? parse(value) : best
  }
}

/** Makes an encoder reject a record key that fails its check. Effect's codecs would drop that entry. */
const rejectingInvalidKeys = (schema: AnySchema, encoder: CompiledParsers.Parse, encode: Convert): Convert => {
  if (!hasCheckedKeys(schema.ast) && !hasCheckedKeyParts(schema.ast)) return encode
  const parse = closestIn(schema, encoder, isAmbiguous(schema.ast))
  return (value) => {
    if (JSON.stringify([parse(value)]).length < JSON.stringify([parse(value, { disableChecks: true })]).length) {
      parse(value, { onExcessProperty: "error" })
    }
    return encode(value)
  }
}

/** Makes an encoder reject a key such as "007" in a record with numeric keys. It would overwrite the entry 7. */
const rejectingNumericKeys = ({ ast }: AnySchema, encode: Convert, decode: Convert): Convert => {
  if (!hasNumericKeys(ast)) return encode
  return (value) => {
    const json = encode(value)
    const lost = findLostNumericKey(ast, value, () => decode(json))
    if (lost !== undefined) throw new LostField(lost)
    return json
  }
}

/** Makes an encoder reject a value whose JSON would be decoded as the wrong union member. */
const rejectingChangedValues = ({ ast }: AnySchema, { decode, encode }: Codec): Convert => {
  if (!mayChangeValue(ast)) return encode
  return (value) => {
    const json = encode(value)
    const received = attempt(decode, json)
    const change = received === failed ? undefined : findChangedValue(ast, value, received)
    if (change !== undefined) throw new LostField(`it ${change}`)
    return json
  }
}

/** Creates the codec for values that are sent to another process. It throws a `SchemaError` or `LostField`. */
export const make = (schema: AnySchema, derive: Derive = Schema.toCodecJson): Codec => {
  const derived = derive(schema)
  const encode = CompiledParsers.encoder(derived)
  const decode = CompiledParsers.decoder(derived)
  const best = mayLoseContent(schema.ast)
    ? { encode: selectingBest(schema.ast, encode), decode: selectingBest(SchemaAST.toEncoded(derived.ast), decode) }
    : { encode, decode }
  const codec = checked(schema, best, undefined, { checksTypes: true, derive })
  const exact = omittingUndefined(schema.ast, rejectingChangedValues(schema, { ...best, encode: codec.encode }))
  return {
    ...codec,
    encode: rejectingNumericKeys(schema, rejectingInvalidKeys(schema, encode, exact), best.decode)
  }
}

/** Whether the encoder of `make` accepts and writes each part of a value regardless of the other parts. */
export const encodesByParts = (ast: SchemaAST.AST): boolean =>
  ![mayLoseContent, hasCheckedKeys, hasCheckedKeyParts, hasNumericKeys].some((test) => test(ast))

/** Like `make`, as a schema. Use it in place of `Schema.toCodecJson`. */
export const toSchema = <A>(
  schema: Schema.Codec<A, unknown>,
  derive: Derive = Schema.toCodecJson
): Schema.Codec<A, unknown> => {
  const { ast } = schema
  if (encodesByParts(ast) && !mayChangeValue(ast) && !hasJsonString(ast)) return Schema.make(derive(schema).ast)
  const { decode, encode } = make(schema, derive)
  const orIssue = (convert: Convert) => (input: unknown) =>
    Effect.try({
      try: () => convert(input),
      catch: (error) =>
        Schema.isSchemaError(error) ? error.issue : new SchemaIssue.InvalidValue({ message: messageOf(error) })
    })
  const transformation = SchemaTransformation.transformEffect({ decode: orIssue(decode), encode: orIssue(encode) })
  return Schema.make(Schema.decodeTo(Schema.Any, transformation)(Schema.Any).ast)
}
