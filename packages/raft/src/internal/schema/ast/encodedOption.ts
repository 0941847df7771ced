/** Recognizes `Schema.OptionFromNullOr` and its siblings, which encode a `Some` as its value. */
import * as Option from "effect/Option"
import * as SchemaAST from "effect/SchemaAST"
import type * as SchemaGetter from "effect/SchemaGetter"
import { idOf, partsOf } from "./schemaAst.ts"
import { holdsUnread } from "./unreadValue.ts"

type AST = SchemaAST.AST

export const isEncodedOption = (ast: AST): boolean => idOf(ast) === "effect/schema/Option" && ast.encoding !== undefined

export const isNone = (value: unknown): boolean => Option.isOption(value) && Option.isNone(value)

const run = (getter: SchemaGetter.Getter<unknown, unknown, unknown>, input: unknown): unknown => {
  if (getter._tag === "Transform") return getter.transform(input)
  return getter._tag === "TransformOptional" ? Option.getOrUndefined(getter.transform(Option.some(input))) : undefined
}

/** Effect does not mark these transformations. Unlike others, they pass on a value that throws on every access. */
const onlyWraps = ({ transformation }: SchemaAST.Link): boolean => {
  if (transformation._tag !== "Transformation") return false
  return holdsUnread((value) => {
    const some = run(transformation.decode, value)
    return Option.isOption(some) && Option.getOrUndefined(some) === value && run(transformation.encode, some) === value
  })
}

const withoutNullish = (ast: AST): AST => {
  const members = ast._tag === "Union" && ast.encoding === undefined && ast.checks === undefined ? ast.types : []
  const [only, other] = members.filter(({ _tag, encoding }) => encoding || (_tag !== "Null" && _tag !== "Undefined"))
  return only !== undefined && other === undefined ? withoutNullish(only) : ast
}

/** With `Schema.decodeTo`, the `Option` may have other fields or checks than its encoded side. */
const areAlike = (one: AST, other: AST): boolean => {
  const parts = partsOf(one)
  const others = partsOf(other)
  return one._tag === other._tag && one.checks === other.checks && parts.length === others.length &&
    parts.every((part, index) => part === others[index])
}

/** Returns the schema of the value in a `Some`; undefined for any other schema. */
export const someOf = (ast: AST): AST | undefined => {
  if (!isEncodedOption(ast)) return undefined
  const [link, next] = ast.encoding ?? []
  const [type] = partsOf(ast)
  if (link === undefined || next !== undefined || type === undefined) return undefined
  const value = withoutNullish(link.to)
  return !isEncodedOption(value) && areAlike(SchemaAST.toType(value), type) && onlyWraps(link) ? value : undefined
}
