/** JSON codecs for a user's schemas. */
import type * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import { partsOf } from "../internal/schema/ast/schemaAst.ts"
import { toSchema } from "../internal/schema/codec/lossless/losslessCodec.ts"
import * as CompiledParsers from "../internal/schema/codec/parsers/compiledParsers.ts"

/**
 * Like `Schema.toCodecJson`, but fails instead of dropping a field in a union. For example, a value `{ a, b }` matches
 * both members of the union `{ a } | { a, b }`, and encoding it as the first member would drop `b`.
 *
 * @category constructors
 */
export const lossless = <A>(schema: Schema.Codec<A, unknown>): Schema.Codec<A, unknown> => toSchema(schema)

/**
 * Like `Schema.decodeUnknownSync`, but compiles the schema.
 *
 * @category constructors
 */
export const decoder = <A>(schema: Schema.Codec<A, unknown>): (input: unknown) => A =>
  // The cast is safe, because a decoder returns the type of its schema.
  CompiledParsers.decoder(schema) as (input: unknown) => A

/**
 * Returns a schema, its descendants, and the schemas that their transformations encode to.
 *
 * @category getters
 */
export const schemasIn = (root: SchemaAST.AST): ReadonlySet<SchemaAST.AST> => {
  const all = new Set([root])
  for (const ast of all) for (const part of [...partsOf(ast), ...ast.encoding?.map(({ to }) => to) ?? []]) all.add(part)
  return all
}
