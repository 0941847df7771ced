/**
 * Hides `Redacted` values in the JSON that operators see. A schema encodes the contents of such a value, and its JSON
 * does not show where they are. So the schema is rewritten before it encodes anything.
 */
import { memoize } from "effect/Function"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as SchemaGetter from "effect/SchemaGetter"
import { isEncodedText } from "../../../../shared/EncodedText.ts"
import * as Placeholders from "../../../reporting/placeholders.ts"
import { changed, withoutDefault } from "../../ast/decodingDefault.ts"
import { someOf } from "../../ast/encodedOption.ts"
import { mappedParts } from "../../ast/mappedParts.ts"
import { classFieldsOf, idOf, partsOf, someLinked } from "../../ast/schemaAst.ts"
import { lossless } from "./uncheckedCodec.ts"

type AST = SchemaAST.AST

const schemaOf = (ast: AST) => Schema.make<Schema.Codec<unknown, unknown>>(ast)

const isRedacted = (ast: AST): boolean => idOf(ast) === "effect/schema/Redacted"

/** Whether `hiding` changes this schema. */
export const hasSecret: (ast: AST) => boolean = memoize((ast: AST) =>
  someLinked(Schema.toCodecJson(schemaOf(ast)).ast, (part) => isRedacted(part) || isEncodedText(part))
)

const placeholderName = "a Redacted value"

/** Whether `hiding` has replaced a part of this schema. */
export const hasHidden = (ast: AST): boolean =>
  someLinked(ast, ({ annotations }) => annotations?.["identifier"] === placeholderName)

/** Only the last step of encoding replaces the value, so that the secrets in a set remain distinct elements. */
const placeholderFor = (ast: AST): AST => {
  const is = isRedacted(ast) ? Redacted.isRedacted : Schema.is(schemaOf(ast))
  const placeholder = Schema.declare((value): value is unknown => is(value), {
    identifier: placeholderName,
    toCodecJson: () =>
      Schema.link<unknown>()(Schema.String, {
        // An operator may look up a row whose key is a secret.
        decode: SchemaGetter.transform((text) => Redacted.make(text)),
        encode: SchemaGetter.transform(() => Placeholders.secret)
      })
  })
  return changed(placeholder.ast, { context: ast.context })
}

/**
 * Returns a schema that encodes each `Redacted` as `"<redacted>"`. A custom transformation could put the secret
 * anywhere, so it is skipped, and the JSON has the decoded form. A custom type that contains a secret is hidden whole,
 * and so is an `EncodedText`.
 */
export const hiding: (ast: AST) => AST = memoize((ast: AST): AST => {
  if (!hasSecret(ast)) return ast
  const inner = classFieldsOf(ast) ?? withoutDefault(ast)
  if (inner !== undefined) return changed(hiding(inner), { context: ast.context })
  const some = someOf(ast)
  if (some !== undefined) {
    const encoding = ast.encoding?.map(({ to, transformation }) => new SchemaAST.Link(hiding(to), transformation))
    return changed(ast, { encoding, typeParameters: [SchemaAST.toType(hiding(some))] })
  }
  if (isRedacted(ast) || !partsOf(ast).some(hasSecret)) return placeholderFor(ast)
  return changed(ast, {
    ...mappedParts(ast, hiding),
    encoding: undefined,
    checks: undefined,
    encodingChecks: undefined
  })
})

const codecOf = memoize((ast: AST) => lossless(schemaOf(hiding(ast))))

/** Encodes a decoded value as a JSON value, with its `Redacted` values hidden. Throws if it does not fit the schema. */
export const encode = (schema: { readonly ast: AST }, value: unknown): unknown => codecOf(schema.ast).encode(value)
