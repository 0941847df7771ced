/** Selects the function of `copies.ts` that lends the values of a schema. */
import * as Chunk from "effect/Chunk"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import { withoutDefault, withoutOptionalKey } from "../../../schema/ast/decodingDefault.ts"
import { someOf } from "../../../schema/ast/encodedOption.ts"
import { classFieldsOf, idOf, some } from "../../../schema/ast/schemaAst.ts"
import { isPlain, kindOf, type Shape, shapeOf } from "../../../schema/ast/shape.ts"
import { classCodecOf } from "../../../schema/codec/parsers/classCodec.ts"
import type { Lend } from "./copies.ts"
import * as Copies from "./copies.ts"

type AST = SchemaAST.AST

/** `freezer.ts` protects these types, or they have no mutators. */
const frozenIds: ReadonlySet<unknown> = new Set(
  "BigDecimal Chunk Date DateTimeUtc DateTimeZoned Duration Json Option Result TimeZone TimeZoneNamed TimeZoneOffset"
    .split(" ").map((name) => `effect/schema/${name}`)
)

const staysMutable = (ast: AST): boolean =>
  ast._tag === "Declaration"
    ? !frozenIds.has(idOf(ast)) && kindOf(ast) === undefined && classFieldsOf(ast) === undefined
    : ["Any", "Unknown", "ObjectKeyword"].includes(ast._tag) && ast.encoding !== undefined

/** Lends a value of frozen types whose schema has no shape, as under `Schema.Any` or a transformation. */
const byValue: Lend = (value, tracker) => {
  if (Array.isArray(value)) return anyArray(value, tracker)
  if (isPlain(value)) return anyRecord(value, tracker)
  if (value instanceof Date) return Copies.ofDate(value, tracker)
  if (Chunk.isChunk(value)) return Chunk.fromIterable(Object(anyArray([...value], tracker)))
  const part = (content: unknown) => Copies.lent(byValue, content, tracker)
  if (Result.isResult(value)) return Result.mapBoth(value, { onSuccess: part, onFailure: part })
  const type: unknown = value.constructor
  if (Schema.isSchema(type) && shapeOf(type.ast)._tag === "Class") return lenderOf(type.ast)(value, tracker)
  return anyOption(anyCollection(value, tracker), tracker)
}

const anyArray = Copies.ofArray(() => byValue, true)
const anyRecord = Copies.ofRecord(byValue, true)
const anyOption = Copies.ofOption(byValue)
const anyCollection = Copies.ofCollection(byValue, byValue, true)

const ofOpaque = (ast: AST, isFrozen: boolean): Lend => {
  if (ast._tag === "Suspend" && ast.encoding === undefined) return lenderOf(ast.thunk())
  if (isFrozen) return byValue
  let byText: Lend | undefined
  return (value, tracker) =>
    value instanceof Uint8Array && Object.getPrototypeOf(value) === Uint8Array.prototype
      ? Copies.ofBytes(value, tracker)
      : (byText ??= Copies.byText(ast))(value, tracker)
}

const ofFields = (fields: ReadonlyArray<SchemaAST.PropertySignature>) => {
  const lenders = new Map(fields.map(({ name, type }) => [name, lenderOf(type)]))
  return (name: string): Lend => lenders.get(name) ?? byValue
}

const ofShape = (ast: AST, shape: Shape, isFrozen: boolean): Lend => {
  switch (shape._tag) {
    case "Struct":
      return Copies.ofStruct(shape.fields.length, ofFields(shape.fields), isFrozen)
    case "Record":
      return Copies.ofRecord(lenderOf(shape.value), isFrozen)
    case "Array": {
      const elements = shape.elements.map(lenderOf)
      const rest = shape.rest === undefined ? byValue : lenderOf(shape.rest)
      return Copies.ofArray((index) => elements[index] ?? rest, isFrozen)
    }
    case "Collection":
      return Copies.ofCollection(lenderOf(shape.key), lenderOf(shape.value ?? shape.key), isFrozen)
    case "Option":
      return Copies.ofOption(lenderOf(shape.value))
    case "Class": {
      const codec = classCodecOf(ast)
      if (codec === undefined) return Copies.byText(ast)
      const fields = shape.struct.propertySignatures
      return Copies.ofInstance(codec, fields.map(({ name }) => String(name)), ofFields(fields), isFrozen)
    }
    case "Union": {
      const members = shape.members.map(lenderOf)
      return (value, tracker) => (members[shape.indexOf(value)] ?? byValue)(value, tracker)
    }
    case "Opaque":
      return ofOpaque(ast, isFrozen)
  }
}

const make = (schema: AST): Lend => {
  const ast = withoutDefault(schema) ?? withoutOptionalKey(schema) ?? schema
  const isFrozen = !some(ast, staysMutable)
  const value = someOf(ast)
  const lend = ofShape(ast, value === undefined ? shapeOf(ast) : { _tag: "Option", value }, isFrozen)
  return (original, tracker) => tracker.skips(isFrozen) ? original : lend(original, tracker)
}

const known = new WeakMap<AST, Lend>()

/** A schema is examined when its first object is lent, because it may be recursive. */
export const lenderOf = (schema: AST): Lend => {
  let lend = known.get(schema)
  if (lend !== undefined) return lend
  let made: Lend | undefined
  known.set(schema, lend = (value, tracker) => (made ??= make(schema))(value, tracker))
  return lend
}
