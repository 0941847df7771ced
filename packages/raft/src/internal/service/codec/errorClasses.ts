/** Handles the fields of an error class that `Object.keys` does not list. */
import * as SchemaAST from "effect/SchemaAST"
import { classCodecOf } from "./classCodec.ts"
import { structOf } from "./schema/schemaAst.ts"

/** The properties of an `Error` that are inherited or not enumerable. */
const errorFields: ReadonlyArray<string> = ["name", "message", "cause", "stack"]

/** Copies an error to a plain object, including `errorFields`. Returns any other value unchanged. */
export const withErrorFields = (fields: unknown): unknown => {
  if (!(fields instanceof Error)) return fields
  const names = [...Object.keys(fields), ...errorFields.filter((name) => name in fields)]
  return Object.fromEntries(names.map((name) => [name, Reflect.get(fields, name)]))
}

/** Whether a schema is an error class that declares one of `errorFields` as optional. */
export const hasOptionalErrorField = (ast: SchemaAST.AST): boolean => {
  const optional = (structOf(ast)?.propertySignatures ?? [])
    .filter(({ name, type }) => errorFields.includes(String(name)) && SchemaAST.isOptional(type))
  if (optional.length === 0) return false
  try {
    // The AST does not expose the class, so test an instance without fields.
    return classCodecOf(ast)?.decode({}) instanceof Error
  } catch {
    // The constructor needs its fields. Decide by the field names: of `errorFields`, only `name` is common in other
    // classes.
    return optional.some(({ name }) => name !== "name")
  }
}
