/**
 * A decoding default makes a schema opaque, and so does `optionalKey` of a class. Neither changes the JSON of a value
 * that is present, so snapshots and hashes can still encode that value part by part.
 */
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { withoutDefault, withoutOptionalKey } from "../../ast/decodingDefault.ts"
import { someOf } from "../../ast/encodedOption.ts"
import { membersOf, partsOf, someLinked } from "../../ast/schemaAst.ts"
import { maySelectByChecks } from "../../ast/shape.ts"
import { isAmbiguous } from "./ambiguousUnions.ts"

type AST = SchemaAST.AST

/** One invalid row disables the checks of the whole opaque value. Such a union then changes the JSON of other rows. */
const encodesByChecks = (ast: AST): boolean =>
  maySelectByChecks(ast) && someLinked(ast, ({ checks }) => checks !== undefined) &&
  someLinked(Schema.toCodecJson(Schema.make<Schema.Codec<unknown>>(ast)).ast, ({ encoding }) => encoding !== undefined)

const needsOneStep = (ast: AST): boolean => isAmbiguous(ast) || someLinked(ast, encodesByChecks)

const encodedPartsOf = (ast: AST): ReadonlyArray<AST> => membersOf(SchemaAST.toEncoded(ast)).flatMap(partsOf)

/** A default that is written with `Schema.decodeTo` may have an encoded side of its own. */
const haveSameJson = (one: AST, other: AST): boolean => {
  const parts = encodedPartsOf(one)
  const others = encodedPartsOf(other)
  return parts.length === others.length && parts.every((part, index) => part === others[index])
}

/** Returns the schema of a present value; undefined if the value must be encoded in one step. */
export const presentOf = (ast: AST): AST | undefined => {
  const present = withoutDefault(ast) ?? withoutOptionalKey(ast)
  if (present === undefined || needsOneStep(ast)) return undefined
  return haveSameJson(ast, present) ? present : undefined
}

/** Like `presentOf`, for the value in an `OptionFromNullOr` or one of its siblings. */
export const presentSomeOf = (ast: AST): AST | undefined => {
  const value = someOf(ast)
  return value === undefined || needsOneStep(ast) ? undefined : value
}
