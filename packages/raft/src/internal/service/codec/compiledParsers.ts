/**
 * Makes plain functions that decode and encode by a schema.
 *
 * Every node decodes every command, so this is a large part of the cost of a command. Effect has a compiler for
 * schemas, and marks it unstable. So this module loads the compiler at run time. Until it is loaded, and where it is
 * missing or may not generate code, Effect interprets the schemas: results and errors are the same, but it takes
 * longer.
 */
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import * as SchemaIssue from "effect/SchemaIssue"
import * as SchemaParser from "effect/SchemaParser"

type Codec = Schema.Codec<unknown, unknown>
/** Decodes or encodes. */
export type Parse = (input: unknown, options?: SchemaAST.ParseOptions) => unknown

const compile = async ({ ast }: Codec): Promise<void> => {
  const { enable } = await import("effect/schema/SchemaJITCompiler")
  enable(ast)
}

/** Makes the function that decodes. It throws a `SchemaError`, which names the place of the first fault. */
export const decoder = (schema: Codec): Parse => {
  let parse: Parse = SchemaParser.decodeUnknownSync(schema)
  const parseCompiled = () => {
    parse = SchemaParser.decodeUnknownSync(schema)
  }
  compile(schema).then(parseCompiled, () => {})
  return (input, options) => {
    try {
      return parse(input, options)
    } catch (error) {
      throw error instanceof Error && SchemaIssue.isIssue(error.cause) ? new Schema.SchemaError(error.cause) : error
    }
  }
}

/** Makes the function that tells whether a value has the type of the schema and passes its checks. */
export const guard = (schema: Codec): (input: unknown) => boolean => {
  const typed = Schema.toType(schema)
  let is: (input: unknown) => boolean = SchemaParser.is(typed)
  const useCompiled = () => {
    is = SchemaParser.is(typed)
  }
  compile(typed).then(useCompiled, () => {})
  return (input) => is(input)
}

/** Makes the function that encodes. */
export const encoder = (schema: Codec): Parse => decoder(Schema.flip(schema))
