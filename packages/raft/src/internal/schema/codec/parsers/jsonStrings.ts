/** Recognizes `Schema.fromJsonString` in a schema. */
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import type { Assumption } from "../../../../shared/Assumptions.ts"
import { someLinked } from "../../ast/schemaAst.ts"

/** Effect describes an encoder's output under this key, which is not part of its public API. */
const content = Symbol.for("~effect/Schema/content")

/** Whether a link decodes a JSON string. A link with a reviver or replacer does not count: its options are hidden. */
const parsesJson = ({ transformation }: SchemaAST.Link): boolean => {
  const { mediaType, preserveSchema } = Object(Reflect.get(transformation.encode, content))
  return mediaType === "application/json" && preserveSchema === true
}

export const hasJsonString = (ast: SchemaAST.AST): boolean =>
  someLinked(ast, ({ encoding }) => encoding?.some(parsesJson) === true)

/** No public API shows whether a link has a reviver. */
export const jsonLinks: Assumption = {
  dependency: "effect",
  detail: "how it marks Schema.fromJsonString",
  check: () =>
    hasJsonString(Schema.fromJsonString(Schema.String).ast) &&
    !hasJsonString(Schema.fromJsonString(Schema.String, { reviver: String }).ast)
}
