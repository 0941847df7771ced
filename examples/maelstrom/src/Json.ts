/**
 * Canonical JSON: equal values serialize to equal strings.
 *
 * Keys and values can be any JSON, and are compared in this form. Object fields are sorted, and there is no whitespace.
 * Numbers are JavaScript numbers, so integers above 2⁵³ are rounded.
 */
import { Effect, Schema, SchemaGetter, SchemaIssue } from "effect"

/** The maximum nesting depth. Deeper values could overflow the stack. */
export const maxDepth = 64

/** The maximum serialized length, in characters. A request must fit in one command. */
export const maxLength = 1024 * 1024

/** Serializes a value; undefined if it is not JSON or is nested too deeply. */
export const print = (value: unknown, depth = maxDepth): string | undefined => {
  if (value === null || typeof value === "string" || typeof value === "boolean") return JSON.stringify(value)
  if (typeof value === "number") return Number.isFinite(value) ? JSON.stringify(value) : undefined
  if (typeof value !== "object" || depth === 0) return undefined
  const parts: Array<string> = []
  const isArray = Array.isArray(value)
  const fields = Object.entries(value)
  if (!isArray) fields.sort(([left], [right]) => (left < right ? -1 : 1))
  for (const [name, field] of fields) {
    const text = print(field, depth - 1)
    if (text === undefined) return undefined
    parts.push(isArray ? text : `${JSON.stringify(name)}:${text}`)
  }
  return isArray ? `[${parts.join()}]` : `{${parts.join()}}`
}

/** Decodes any JSON value to its canonical string, and encodes it back. */
export const Text = Schema.Unknown.pipe(Schema.decodeTo(Schema.String, {
  decode: SchemaGetter.transformEffect((value: unknown, options) => {
    const text = print(value)
    if (text !== undefined && text.length <= maxLength) return Effect.succeed(text)
    const expected = `JSON, at most ${maxDepth} deep and ${maxLength} characters long`
    return Effect.fail(new SchemaIssue.InvalidValue({ expected }, value, options))
  }),
  encode: SchemaGetter.transform((text: string): unknown => JSON.parse(text))
}))
