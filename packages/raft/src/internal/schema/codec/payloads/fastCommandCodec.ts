/**
 * Generated encoders and decoders for commands whose payloads have only numbers and booleans.
 *
 * For such payloads, `JSON.stringify` and `JSON.parse` cost more than all other work a node does for the command. The
 * writer produces the same JSON as `JSON.stringify`. The reader works directly on the log's bytes, accepts only what
 * the writer produces, and leaves everything else to `JSON.parse`.
 */
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as Text from "../../../../shared/Text.ts"
import { generate } from "../../../primitives/generate.ts"
import { isTrusted } from "../../ast/schemaAst.ts"
import * as CompiledParsers from "../parsers/compiledParsers.ts"

export interface FastCommandCodec {
  /** Encodes the command. Returns undefined if the payload does not match its schema. */
  readonly write: (payload: unknown) => string | undefined
  /**
   * Decodes the payload of the command in `bytes[start, end)`. Returns undefined if `write` would not have produced
   * these bytes, for example because they hold a different command.
   */
  readonly read: (bytes: Uint8Array, start: number, end: number) => object | undefined
}

interface Field {
  readonly name: string
  readonly isNumber: boolean
}

/**
 * Generates a command's codec. `head` is the JSON that precedes the payload. Returns undefined if a field is neither a
 * number nor a boolean, if the schema fails `isTrusted`, or if code generation is forbidden.
 */
export const make = (head: string, schema: Schema.Codec<unknown, unknown>): FastCommandCodec | undefined => {
  const fields = isTrusted(schema.ast) ? fieldsOf(Schema.toEncoded(Schema.toCodecJson(schema)).ast) : undefined
  if (fields === undefined || fields.length === 0) return undefined
  const isValid = CompiledParsers.guard(schema)
  try {
    const write = writer(head, fields)
    const read = reader(head, fields)
    return {
      write: (payload) => isValid(payload) ? write(payload) : undefined,
      read: (bytes, start, end) => {
        const payload = read(bytes, start, end)
        return payload !== undefined && isValid(payload) ? payload : undefined
      }
    }
  } catch {
    return undefined
  }
}

const fieldsOf = (ast: SchemaAST.AST): ReadonlyArray<Field> | undefined => {
  if (ast._tag !== "Objects" || ast.indexSignatures.length > 0) return undefined
  const fields = ast.propertySignatures.flatMap(({ name, type }) =>
    typeof name === "string" && keepsKeyOrder(name) && !SchemaAST.isOptional(type) && isPlain(type)
      ? [{ name, isNumber: type._tag === "Number" }]
      : []
  )
  return fields.length === ast.propertySignatures.length ? fields : undefined
}

/** JavaScript orders integer keys before all other keys, and `__proto__` is not an ordinary field. */
const keepsKeyOrder = (name: string): boolean => !/^\d+$|^__proto__$/.test(name)

const isPlain = ({ _tag }: SchemaAST.AST): boolean => _tag === "Number" || _tag === "Boolean"

/** The JSON that precedes a field's value. */
const prefixOf = (head: string, { name }: Field, index: number): string =>
  `${index === 0 ? `${head}{` : ","}${JSON.stringify(name)}:`

const writer = (head: string, fields: ReadonlyArray<Field>) => {
  const parts = fields.map((field, index) =>
    `${JSON.stringify(prefixOf(head, field, index))} + payload[${JSON.stringify(field.name)}]`
  )
  return generate<(payload: unknown) => string>(["payload"], `return ${parts.join(" + ")} + "}]"`)
}

/** Integers with at most this many digits are exact. Other numbers are left to `JSON.parse`. */
const maxDigits = 15

/** Generates an expression that is true if the next bytes differ from `text`. */
const differsFrom = (text: string): string =>
  Array.from(Text.encode(text), (byte, index) => `bytes[at + ${index}] !== ${byte}`).join(" || ")

const readNumber = (index: number): string => `
  isNegative = bytes[at] === 45
  if (isNegative) at++
  from = at
  let v${index} = 0
  for (let byte = bytes[at]; byte >= 48 && byte <= 57; byte = bytes[++at]) v${index} = v${index} * 10 + byte - 48
  if (at === from || at > from + ${maxDigits} || (bytes[from] === 48 && (at > from + 1 || isNegative))) return
  if (isNegative) v${index} = -v${index}`

const readBoolean = (index: number): string => `
  const v${index} = bytes[at] === 116
  if (v${index} ? ${differsFrom("true")} : ${differsFrom("false")}) return
  at += v${index} ? 4 : 5`

const reader = (head: string, fields: ReadonlyArray<Field>): FastCommandCodec["read"] => {
  const steps = fields.map((field, index) => {
    const prefix = prefixOf(head, field, index)
    return `
  if (${differsFrom(prefix)}) return
  at += ${Text.encode(prefix).length}${field.isNumber ? readNumber(index) : readBoolean(index)}`
  })
  const values = fields.map(({ name }, index) => `${JSON.stringify(name)}: v${index}`)
  return generate<FastCommandCodec["read"]>(
    ["bytes", "at", "end"],
    `let from = 0, isNegative = false${steps.join("")}
  return at + 2 !== end || ${differsFrom("}]")} ? undefined : { ${values.join(", ")} }`
  )
}
