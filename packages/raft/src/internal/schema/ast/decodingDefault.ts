/** Recognizes `Schema.withDecodingDefault` and its three siblings, which do not affect a value that is present. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import type { Assumption } from "../../../shared/Assumptions.ts"
import { classFieldsOf } from "./schemaAst.ts"
import { holdsUnread } from "./unreadValue.ts"

/** Effect does not mark a default. Unlike other decoders, it returns even a value that throws on every access. */
const isDefault = ({ transformation }: SchemaAST.Link): boolean => {
  if (transformation._tag !== "Transformation" || transformation.encode._tag !== "Passthrough") return false
  const { decode } = transformation
  if (decode._tag !== "TransformOptionalEffect") return false
  return holdsUnread((value) => {
    // The cast is safe, because a decoder that fails or needs a service throws, and then counts as no default.
    const decoded = Effect.runSync(decode.transform(Option.some(value), {}) as Effect.Effect<Option.Option<object>>)
    return Option.getOrUndefined(decoded) === value
  })
}

const isPassthrough = ({ transformation }: SchemaAST.Link): boolean =>
  transformation._tag === "Transformation" && transformation.encode._tag === "Passthrough" &&
  transformation.decode._tag === "Passthrough"

const withoutUndefined = (ast: SchemaAST.AST): SchemaAST.AST => {
  const [first, second, third] = ast._tag === "Union" && ast.encoding === undefined ? ast.types : []
  return first !== undefined && second?._tag === "Undefined" && third === undefined ? first : ast
}

/** Copies a schema or a part of one, and replaces these of its fields. */
export const changed = <A extends object>(ast: A, fields: object): A =>
  Object.assign(Object.create(Object.getPrototypeOf(ast)), ast, fields)

/** If Effect cached a parser or a derived schema in a field, a copy would keep behaving like its original. */
export const schemaCopies: Assumption = {
  dependency: "effect",
  detail: "how a schema can be copied",
  check: () => {
    const encode = (ast: SchemaAST.AST, value: unknown) =>
      Schema.encodeSync(Schema.toCodecJson(Schema.make<Schema.Codec<unknown>>(ast)))(value)
    const { ast } = Schema.Struct({ field: Schema.String })
    encode(ast, { field: "" })
    const { propertySignatures } = Schema.Struct({ other: Schema.String }).ast
    return Object(encode(changed(ast, { propertySignatures }), { other: "a" })).other === "a"
  }
}

/** Returns the schema to which a decoding default was added; undefined if there is no default. */
export const withoutDefault = (ast: SchemaAST.AST): SchemaAST.AST | undefined => {
  const links: ReadonlyArray<SchemaAST.Link> = ast.encoding ?? []
  const first = links[0]
  const last = links.at(-1)
  if (first === undefined || last === undefined) return undefined
  if (SchemaAST.isOptional(last.to) && last.to.encoding === undefined && isDefault(last)) {
    return changed(ast, { encoding: links.length > 1 ? links.slice(0, -1) : undefined })
  }
  // A default of the decoded type comes first, and is followed by the original schema.
  if (links.length !== 2 || !isPassthrough(last) || !isDefault(first)) return undefined
  return changed(withoutUndefined(last.to), { context: ast.context, checks: ast.checks })
}

/** Returns the class in `Schema.optionalKey(Class)`, whose link leads to a copy of the class's struct. */
export const withoutOptionalKey = (ast: SchemaAST.AST): SchemaAST.AST | undefined => {
  const struct = classFieldsOf(ast)
  const link = ast.encoding?.length === 1 ? ast.encoding[0] : undefined
  if (struct === undefined || link?.to._tag !== "Objects" || link.to === struct) return undefined
  if (link.to.encoding !== undefined || link.to.propertySignatures !== struct.propertySignatures) return undefined
  return changed(ast, { encoding: [new SchemaAST.Link(struct, link.transformation)] })
}
