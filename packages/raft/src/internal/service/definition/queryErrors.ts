/**
 * Separates the reply of a query from its declared error. The state machine passes a handler's return value on
 * unchanged, so that watches cache and compare errors as they do replies.
 */
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import type { Operation } from "./registry.ts"

/** Interprets the return value of a query's handler. */
export type ToResult = (returned: unknown) => Result.Result<unknown, unknown>

/**
 * `Schema.Result` is a declaration. Other schemas that accept a `Result`, such as `Schema.Unknown`, do not mean one.
 */
const mayDeclareResult = (ast: SchemaAST.AST): boolean =>
  ast._tag === "Declaration" || (ast._tag === "Union" && ast.types.some(mayDeclareResult))

/**
 * Without an `error` schema, every value is a reply, including a `Result`. With one, a `Result` holds the reply or the
 * error, unless the schemas allow it only as the reply itself.
 */
export const toResult = ({ error, success }: Operation): ToResult => {
  if (error === undefined) return Result.succeed
  const isReply = mayDeclareResult(success.ast) ? Schema.is(success) : () => false
  const isWrapper = Schema.is(Schema.Result(success, error))
  const isBareReply = (returned: unknown): boolean => isReply(returned) && !isWrapper(returned)
  return (returned) => Result.isResult(returned) && !isBareReply(returned) ? returned : Result.succeed(returned)
}
