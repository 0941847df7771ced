/**
 * The JSON of a value, with collections that are encoded while they are iterated. A table under a decoding default is
 * hashed by its JSON, and encoding all of it in one step would block the node.
 */
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { tryOr } from "../../primitives/resourceErrors.ts"
import { isEncodedOption, isNone } from "../../schema/ast/encodedOption.ts"
import { someLinked } from "../../schema/ast/schemaAst.ts"
import { canGrow, hasField, isObject, type Of, shapeOf } from "../../schema/ast/shape.ts"
import { presentOf, presentSomeOf } from "../../schema/codec/lossless/presentValue.ts"
import { classCodecOf } from "../../schema/codec/parsers/classCodec.ts"
import { lossless } from "../../schema/codec/parsers/uncheckedCodec.ts"
import { isCollection } from "../../schema/values/isCollection.ts"
import { setField } from "../../schema/values/strictJson.ts"

type AST = SchemaAST.AST
type Encode = (value: unknown) => unknown

/** Stands for a JSON array. */
export class LazyArray {
  readonly #elements: Iterable<unknown>
  readonly #encode: Encode

  constructor(elements: Iterable<unknown>, encode: Encode) {
    this.#elements = elements
    this.#encode = encode
  }

  /** An element that a handler has mutated may not match its schema. It is then hashed as it is. */
  *[Symbol.iterator](): Iterator<unknown> {
    for (const element of this.#elements) yield tryOr(() => this.#encode(element), element)
  }
}

const wholeEncoder = (ast: AST): Encode => lossless(Schema.make<Schema.Codec<unknown, unknown>>(ast)).encode

/** Creates the encoder for the normalized values of a schema. */
export const encoder = (ast: AST): Encode => splitting(ast) ?? wholeEncoder(ast)

const splitting = (ast: AST): Encode | undefined => {
  const split = canGrow(ast) ? byParts(ast) : undefined
  if (split === undefined) return undefined
  const whole = wholeEncoder(ast)
  return (value) => (isObject(value) ? split(value) : undefined) ?? whole(value)
}

/** Returns undefined for a value that is encoded in one step. */
type Split = (value: object) => unknown

const byParts = (ast: AST): Split | undefined => {
  const shape = shapeOf(ast)
  switch (shape._tag) {
    case "Struct":
      return ofStruct(shape)
    case "Class": {
      const codec = classCodecOf(ast)
      const encode = encoder(shape.struct)
      return codec && ((value) => encode(codec.encode(value)))
    }
    case "Record": {
      // A `None` may omit its key.
      const encode = isEncodedOption(shape.value) ? undefined : splitting(shape.value)
      return encode && ((value) => Object.fromEntries(Object.entries(value).map(([key, each]) => [key, encode(each)])))
    }
    case "Array":
      return shape.rest === undefined || shape.elements.length > 0 ? undefined : ofElements(encoder(shape.rest))
    case "Collection":
      return ofCollection(shape)
    case "Option": {
      const encode = encoder(shape.value)
      return (value) =>
        Option.isOption(value) && Option.isSome(value) ? { _tag: "Some", value: encode(value.value) } : undefined
    }
    case "Union": {
      const members = shape.members.map(splitting)
      return (value) => members[shape.indexOf(value)]?.(value)
    }
    case "Opaque": {
      const some = presentSomeOf(ast)
      if (some !== undefined) return ofSome(encoder(some))
      const present = presentOf(ast)
      return present && splitting(present)
    }
  }
}

const ofSome = (encode: Encode): Split => (value) =>
  Option.isOption(value) && Option.isSome(value) ? encode(value.value) : undefined

const ofElements = (encode: Encode): Split => (value) => isCollection(value) ? new LazyArray(value, encode) : undefined

const ofCollection = ({ key, value }: Of<"Collection">): Split | undefined => {
  // Effect's encoder rebuilds a collection from the encoded keys, which may have another order.
  if (someLinked(key, ({ encoding }) => encoding !== undefined)) return undefined
  const encodeKey = wholeEncoder(key)
  const encode = value && encoder(value)
  return ofElements(encode ? (entry) => [encodeKey(Object(entry)[0]), encode(Object(entry)[1])] : encodeKey)
}

const ofStruct = ({ fields }: Of<"Struct">): Split => {
  const parts = fields.map((field) => ({
    name: String(field.name),
    encode: splitting(field.type),
    // A `None` may omit its key, so it is encoded in a struct.
    encodeNone: isEncodedOption(field.type) ? wholeEncoder(new SchemaAST.Objects([field], [])) : undefined
  }))
  const small = fields.filter((_, index) => parts[index]?.encode === undefined)
  const encodeSmall = small.length === 0 ? undefined : wholeEncoder(new SchemaAST.Objects(small, []))
  return (value) => {
    const others = Object(encodeSmall?.(value))
    const json: Record<string, unknown> = {}
    for (const { encode, encodeNone, name } of parts) {
      if (Object.hasOwn(others, name)) setField(json, name, others[name])
      if (encode === undefined || !hasField(value, name)) continue
      const field: unknown = Reflect.get(value, name)
      if (encodeNone !== undefined && isNone(field)) Object.assign(json, encodeNone({ [name]: field }))
      else setField(json, name, encode(field))
    }
    return json
  }
}
