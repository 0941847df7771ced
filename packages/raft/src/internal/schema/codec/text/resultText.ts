/**
 * Encodes a result from the cached strings of its rows. The text is what `JSON.stringify` makes of the plain encoder's.
 *
 * A row is an immutable object under a pure schema that is slow to encode. Arrays, structs and unions are split only on
 * the way to a row, and every other part goes to the plain encoder of its own schema.
 */
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { isClass, some, structOf } from "../../ast/schemaAst.ts"
import { isObject, shapeOf } from "../../ast/shape.ts"
import * as LosslessCodec from "../lossless/losslessCodec.ts"
import * as CompiledParsers from "../parsers/compiledParsers.ts"
import * as PayloadEncoder from "../payloads/payloadEncoder.ts"
import * as ImmutableValues from "./immutableValues.ts"
import { JsonText } from "./jsonText.ts"
import * as OrdinaryRows from "./ordinaryRows.ts"
import { isPure } from "./pureSchemas.ts"
import { limits, RowTexts } from "./rowTexts.ts"
import { hasOrdinaryNames, hasOwnChecks, isScalar, selectorOf } from "./schemaParts.ts"

type AST = SchemaAST.AST
type Encode = (value: unknown) => unknown

/** Returns the text of a value that is or holds a row, and undefined for any other. Throws if the value is invalid. */
type Write = (value: object) => string | undefined

const rowTexts = new RowTexts(limits)

/** Most parts never reach their plain encoder, so it is compiled on first use. */
const encoderOf = (ast: AST): Encode => {
  let encode: Encode | undefined
  return (value) => (encode ??= PayloadEncoder.ofValue(Schema.make(ast)).encode)(value)
}

const attempt = (write: Write | undefined, value: unknown) => isObject(value) ? write?.(value) : undefined

const plainWriterOf = (ast: AST): (value: unknown) => string => {
  const encode = encoderOf(ast)
  const isString = ast._tag === "String" && ast.checks === undefined && ast.encoding === undefined
  return (value) => JSON.stringify(isString && typeof value === "string" ? value : encode(value)) ?? "null"
}

const ofArray = (ast: SchemaAST.Arrays): Write | undefined => {
  const parts = [...ast.elements, ...ast.rest].map((part) => ({ write: writerOf(part), plain: plainWriterOf(part) }))
  if (shapeOf(ast)._tag !== "Array" || parts.every(({ write }) => write === undefined)) return undefined
  const { length } = ast.elements
  return (value) => {
    if (!Array.isArray(value) || value.length < length) return undefined
    // Without a row among its first elements, an array is cheaper to encode whole.
    let first = -1
    let row: string | undefined
    while (row === undefined && ++first < Math.min(value.length, length + sampled)) {
      row = attempt(parts[Math.min(first, length)]?.write, value[first])
    }
    if (row === undefined) return undefined
    let text = "["
    for (let at = 0; at < value.length; at++) {
      const part = parts[Math.min(at, length)]
      if (part === undefined) return undefined
      const element: unknown = value[at]
      const written = at === first ? row : at > first ? attempt(part.write, element) : undefined
      text += (at === 0 ? "" : ",") + (written ?? part.plain(element))
    }
    return `${text}]`
  }
}

/** The number of an array's repeated elements that are searched for a row. */
const sampled = 4

const ofStruct = (ast: SchemaAST.Objects): Write | undefined => {
  const fields = ast.propertySignatures.map((signature) => ({
    name: String(signature.name),
    prefix: `${JSON.stringify(String(signature.name))}:`,
    write: writerOf(signature.type),
    // Only the struct around a field can omit its key.
    encode: encoderOf(new SchemaAST.Objects([signature], []))
  }))
  if (!hasOrdinaryNames(ast) || fields.every(({ write }) => write === undefined)) return undefined
  return (value) => {
    if (Array.isArray(value)) return undefined
    const rows = fields.map(({ name, write }) => write && attempt(write, Reflect.get(value, name)))
    if (rows.every((row) => row === undefined)) return undefined
    const texts = fields.map(({ encode, prefix }, at) =>
      rows[at] === undefined ? JSON.stringify(encode(value)).slice(1, -1) : prefix + rows[at]
    )
    return `{${texts.filter((text) => text !== "").join()}}`
  }
}

const ofClass = (ast: AST, struct: SchemaAST.Objects): Write | undefined => {
  const transformation = ast.encoding?.[0].transformation
  const encodesFields = transformation?._tag === "Transformation" && transformation.encode._tag === "Passthrough"
  const write = encodesFields && isClass(ast) ? partsWriterOf(struct) : undefined
  if (write === undefined) return undefined
  const isInstance = CompiledParsers.guard(Schema.make(ast))
  return (value) => isInstance(value) ? write(value) : undefined
}

/** A nested union may have a check, and the JSON of an encoded scalar may be mistaken for a row. */
const isSimpleMember = (ast: AST): boolean =>
  ast._tag === "Union"
    ? ast.checks === undefined && ast.types.every(isSimpleMember)
    : !isScalar(ast) || ast.encoding === undefined

/** Writes a value part by part. A check or a transformation needs the whole value. */
const partsWriterOf = (ast: AST): Write | undefined => {
  if (hasOwnChecks(ast)) return undefined
  const struct = structOf(ast)
  if (struct !== undefined) return ofClass(ast, struct)
  if (ast.encoding !== undefined) return undefined
  switch (ast._tag) {
    case "Objects":
      return ofStruct(ast)
    case "Arrays":
      return ofArray(ast)
    case "Union": {
      const select = isSimpleMember(ast) && ast.types.some(writerOf) ? selectorOf(ast, writerOf) : undefined
      return select && ((value) => select(value)?.(value))
    }
    case "Suspend":
      // A recursive value is not split, so that its depth cannot overflow the stack.
      return rowWriterOf(ast, undefined)
    default:
      return undefined
  }
}

/** Effect compiles the encoder of plain data, and the runtime then serializes it faster than the cache finds it. */
const isSlow = (ast: AST): boolean => some(ast, (each) => each._tag === "Declaration" || each.encoding !== undefined)

const missWriterOf = (ast: AST): (row: object) => string => {
  const convert = OrdinaryRows.make(ast)
  const encode = encoderOf(ast)
  return (row) => JSON.stringify(convert?.(row) ?? encode(row))
}

/** Writes a row from the cache, and any other value with `byParts`. */
const rowWriterOf = (ast: AST, byParts: Write | undefined): Write | undefined => {
  if (!isSlow(ast) || !isPure(ast)) return byParts
  const cache = rowTexts.makeCache()
  const isImmutable = ImmutableValues.guardOf(ast)
  let writeMiss: ReturnType<typeof missWriterOf> | undefined
  /** Whether the last value was too long for the cache, as a whole state may be. Its parts may still fit. */
  let wasLong = false
  return (value) => {
    const cached = cache.get(value)
    if (cached !== undefined) return cached
    if (wasLong || !isImmutable(value)) {
      const split = byParts?.(value)
      wasLong &&= split !== undefined && split.length > limits.length
      return split
    }
    const text = (writeMiss ??= missWriterOf(ast))(value)
    wasLong = !cache.add(value, text) && byParts !== undefined
    return text
  }
}

/** Results with the same row schema share its strings. */
const writers = new WeakMap<AST, Write | undefined>()

const writerOf = (ast: AST): Write | undefined => {
  if (!writers.has(ast)) {
    const byParts = partsWriterOf(ast)
    // With a default, the key of a struct or class may be omitted.
    const isRow = structOf(ast) !== undefined || (ast._tag === "Objects" && ast.encoding === undefined)
    writers.set(ast, isRow ? rowWriterOf(ast, byParts) : byParts)
  }
  return writers.get(ast)
}

/** Adds the cache to `encode`, the plain encoder of the schema. A result that holds rows becomes a `JsonText`. */
export const encoder = ({ ast }: Schema.Codec<unknown, unknown>, encode: Encode): Encode => {
  let root: { readonly write: Write | undefined } | undefined
  return (value) => {
    if (!isObject(value)) return encode(value)
    root ??= { write: LosslessCodec.encodesByParts(ast) ? writerOf(ast) : undefined }
    try {
      const text = root.write?.(value)
      if (text !== undefined) return new JsonText(text)
    } catch {
      // The plain encoder reports the error with its whole path.
    }
    return encode(value)
  }
}
