/**
 * Writes and reads commands whose payloads have only numbers and booleans, by generated functions.
 *
 * `JSON.stringify` and `JSON.parse` cost more for such a payload than the rest of what a node does with its command.
 * The text is the same. The reader takes it from the bytes of the log as it is. It knows only what the writer writes,
 * and leaves everything else to `JSON.parse`.
 */
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as Text from "../../../shared/Text.ts"
import * as CompiledParsers from "./compiledParsers.ts"
import { isTrusted } from "./schemaAst.ts"

export interface FastCommandCodec {
  /** Returns the command with this payload. Returns undefined if the payload does not fit its schema. */
  readonly write: (payload: unknown) => string | undefined
  /**
   * Returns the payload of the command that stands in the bytes from `start` to `end`. Returns undefined if `write`
   * would not have written it so, for example because it is another command.
   */
  readonly read: (bytes: Uint8Array, start: number, end: number) => object | undefined
}

interface Field {
  readonly name: string
  readonly isNumber: boolean
}

/**
 * `head` is what stands before the payload. Returns undefined if the payload has other fields or is not its own JSON,
 * or if the program may not generate code.
 */
export const make = (head: string, schema: Schema.Codec<unknown, unknown>): FastCommandCodec | undefined => {
  const fields = isTrusted(schema.ast) ? fieldsOf(Schema.toEncoded(Schema.toCodecJson(schema)).ast) : undefined
  if (fields === undefined || fields.length === 0) return undefined
  const fits = CompiledParsers.guard(schema)
  try {
    const write = writer(head, fields)
    const read = reader(head, fields)
    return {
      write: (payload) => fits(payload) ? write(payload) : undefined,
      read: (bytes, start, end) => {
        const payload = read(bytes, start, end)
        return payload !== undefined && fits(payload) ? payload : undefined
      }
    }
  } catch {
    return undefined
  }
}

const fieldsOf = (ast: SchemaAST.AST): ReadonlyArray<Field> | undefined => {
  if (ast._tag !== "Objects" || ast.indexSignatures.length > 0) return undefined
  const fields = ast.propertySignatures.flatMap(({ name, type }) =>
    typeof name === "string" && keepsItsPlace(name) && !SchemaAST.isOptional(type) && isPlain(type)
      ? [{ name, isNumber: type._tag === "Number" }]
      : []
  )
  return fields.length === ast.propertySignatures.length ? fields : undefined
}

/** JavaScript puts numbers before all other names, and `__proto__` is no field. */
const keepsItsPlace = (name: string): boolean => !/^\d+$|^__proto__$/.test(name)

const isPlain = ({ _tag }: SchemaAST.AST): boolean => _tag === "Number" || _tag === "Boolean"

/** What stands before the value of a field. */
const leadOf = (head: string, { name }: Field, place: number): string =>
  `${place === 0 ? `${head}{` : ","}${JSON.stringify(name)}:`

const writer = (head: string, fields: ReadonlyArray<Field>) => {
  const parts = fields.map((field, place) =>
    `${JSON.stringify(leadOf(head, field, place))} + payload[${JSON.stringify(field.name)}]`
  )
  return generate<(payload: unknown) => string>(["payload"], `return ${parts.join(" + ")} + "}]"`)
}

/** Whole numbers of so many digits are exact. Others are left to `JSON.parse`. */
const mostDigits = 15

/** Tests whether the bytes go on with something else than this text. */
const differsFrom = (text: string): string =>
  Array.from(Text.encode(text), (byte, place) => `bytes[at + ${place}] !== ${byte}`).join(" || ")

const readNumber = (place: number): string => `
  isNegative = bytes[at] === 45
  if (isNegative) at++
  from = at
  let v${place} = 0
  for (let byte = bytes[at]; byte >= 48 && byte <= 57; byte = bytes[++at]) v${place} = v${place} * 10 + byte - 48
  if (at === from || at > from + ${mostDigits} || (bytes[from] === 48 && (at > from + 1 || isNegative))) return
  if (isNegative) v${place} = -v${place}`

const readBoolean = (place: number): string => `
  const v${place} = bytes[at] === 116
  if (v${place} ? ${differsFrom("true")} : ${differsFrom("false")}) return
  at += v${place} ? 4 : 5`

const reader = (head: string, fields: ReadonlyArray<Field>): FastCommandCodec["read"] => {
  const steps = fields.map((field, place) => {
    const lead = leadOf(head, field, place)
    return `
  if (${differsFrom(lead)}) return
  at += ${Text.encode(lead).length}${field.isNumber ? readNumber(place) : readBoolean(place)}`
  })
  const values = fields.map(({ name }, place) => `${JSON.stringify(name)}: v${place}`)
  return generate<FastCommandCodec["read"]>(
    ["bytes", "at", "end"],
    `let from = 0, isNegative = false${steps.join("")}
  return at + 2 !== end || ${differsFrom("}]")} ? undefined : { ${values.join(", ")} }`
  )
}

/** Nothing but names of fields comes from outside, and they stand in the code as texts of JSON. */
const generate = <F>(parameters: ReadonlyArray<string>, body: string): F => new Function(...parameters, body) as F
