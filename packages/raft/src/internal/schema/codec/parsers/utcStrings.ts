/**
 * A faster decoder for the JSON of `Schema.DateTimeUtc`.
 *
 * Effect searches each string for comments and a time zone, which takes longer than parsing it. The strings that its
 * encoder writes need no such search. Every other string is left to Effect.
 */
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import * as SchemaGetter from "effect/SchemaGetter"
import { someLinked } from "../../ast/schemaAst.ts"

const transformation = Schema.toCodecJson(Schema.DateTimeUtc).ast.encoding?.[0].transformation
const builtIn = transformation?._tag === "Transformation" ? transformation.decode : undefined

const isoFormat = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/

const parseUtc = builtIn?._tag === "TransformEffect"
  ? SchemaGetter.transformEffect((text: string, options) => {
    const date = new Date(isoFormat.test(text) ? text : NaN)
    return Number.isNaN(date.getTime())
      ? builtIn.transform(text, options)
      : Effect.succeed(DateTime.fromDateUnsafe(date))
  })
  : undefined

/** Returns the faster decoder if the link has Effect's own. */
export const utcDecoderOf = (link: SchemaAST.Link): object | undefined =>
  link.transformation.decode === builtIn ? parseUtc : undefined

export const hasUtcString = (ast: SchemaAST.AST): boolean =>
  someLinked(ast, ({ encoding }) => encoding?.some((link) => utcDecoderOf(link) !== undefined) === true)
