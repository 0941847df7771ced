/**
 * Detects keys that a record with numeric keys converts. Effect decodes the key "007" to 7, and so overwrites the entry
 * with the key 7.
 */
import type * as SchemaAST from "effect/SchemaAST"
import { tryOr } from "../../../primitives/resourceErrors.ts"
import { isNumericRecord, someLinked } from "../../ast/schemaAst.ts"
import { isObject } from "../../ast/shape.ts"
import { hasJsonString } from "../parsers/jsonStrings.ts"
import type { Codec } from "../parsers/uncheckedCodec.ts"

/** Whether Effect converts a key to another key when it parses the key as a number. */
export const isConverted = (key: string): boolean =>
  /^[+-]?(\d+(\.\d+)?|\.\d+)(e[+-]?\d+)?$/i.test(key) && String(Number(key)) !== key

export const describeLoss = (key: string): string =>
  `a record with numeric keys would change or drop the key ${JSON.stringify(key)}`

/** Counts such keys at all depths. Paths cannot be compared, because decoding may reorder a collection. */
const countConverted = (json: unknown, parsesStrings: boolean): ReadonlyMap<string, number> => {
  const counts = new Map<string, number>()
  const values = [json]
  for (const value of values) {
    if (parsesStrings && typeof value === "string" && /^\s*[[{"]/.test(value)) {
      values.push(tryOr(() => JSON.parse(value), undefined))
    }
    if (!isObject(value)) continue
    for (const [key, part] of Object.entries(value)) {
      if (isConverted(key)) counts.set(key, (counts.get(key) ?? 0) + 1)
      values.push(part)
    }
  }
  return counts
}

/**
 * Makes a decoder throw if it converts a key, because the sender's version of the schema may declare string keys. The
 * decoder must reject unknown fields. Otherwise the keys within an ignored field would count as converted.
 */
export const checkedDecoder = (ast: SchemaAST.AST, { decode, encode }: Codec): Codec["decode"] => {
  if (!someLinked(ast, isNumericRecord)) return decode
  const parsesStrings = hasJsonString(ast)
  return (json) => {
    const value = decode(json)
    const sent = countConverted(json, parsesStrings)
    if (sent.size === 0) return value
    const kept = countConverted(tryOr(() => encode(value), json), parsesStrings)
    for (const [key, count] of sent) if ((kept.get(key) ?? 0) < count) throw new TypeError(describeLoss(key))
    return value
  }
}
