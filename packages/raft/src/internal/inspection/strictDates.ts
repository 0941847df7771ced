/** Rewrites a schema so that it decodes an operator's dates with `DateText`. */
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as SchemaGetter from "effect/SchemaGetter"
import * as SchemaIssue from "effect/SchemaIssue"
import * as SchemaTransformation from "effect/SchemaTransformation"
import * as DateText from "../../shared/DateText.ts"
import { changed } from "../schema/ast/decodingDefault.ts"
import { mappedParts } from "../schema/ast/mappedParts.ts"
import { idOf, someLinked } from "../schema/ast/schemaAst.ts"

type AST = SchemaAST.AST

const decoderWith = (convert: (date: DateTime.Utc, text: string) => Option.Option<unknown>, expected: string) =>
  SchemaGetter.transformEffect((text: string) =>
    Effect.mapError(
      Effect.fromOption(Option.flatMap(DateText.parse(text), (date) => convert(date, text))),
      () => new SchemaIssue.InvalidValue({ message: `the date has another form, or does not exist. Write ${expected}` })
    )
  )

const toZoned = (date: DateTime.Utc, text: string) => {
  const timeZone = DateText.zoneOf(text)
  return timeZone === undefined ? Option.none() : DateTime.makeZoned(date, { timeZone })
}

/** Effect's decoders and their replacements. A custom decoder is kept, because it defines a format of its own. */
const replacements = [
  {
    lenient: [Schema.DateFromString.ast.encoding?.[0].transformation, SchemaTransformation.dateFromString],
    strict: decoderWith((date) => Option.some(DateTime.toDateUtc(date)), DateText.expected)
  },
  {
    lenient: [
      Schema.DateTimeUtcFromString.ast.encoding?.[0].transformation,
      SchemaTransformation.dateTimeUtcFromString
    ],
    strict: decoderWith(Option.some, DateText.expected)
  },
  {
    lenient: [
      Schema.DateTimeZonedFromString.ast.encoding?.[0].transformation,
      SchemaTransformation.dateTimeZonedFromString
    ],
    strict: decoderWith(toZoned, "an ISO 8601 date with its zone, such as 2027-03-01T12:00:00+01:00[Europe/Berlin]")
  }
]

const strictLink = ({ to, transformation }: SchemaAST.Link): SchemaAST.Link => {
  const found = replacements.find(({ lenient }) => lenient.some((each) => each?.decode === transformation.decode))
  return new SchemaAST.Link(
    strictDates(to),
    found === undefined || transformation._tag !== "Transformation"
      ? transformation
      : new SchemaTransformation.Transformation(found.strict, transformation.encode)
  )
}

const isDate = (ast: AST): boolean =>
  ["Date", "DateTimeUtc", "DateTimeZoned"].some((name) => idOf(ast) === `effect/schema/${name}`)

export const hasDate = (ast: AST): boolean => someLinked(ast, isDate)

export const strictDates: (ast: AST) => AST = memoize((ast: AST): AST => {
  if (!hasDate(ast)) return ast
  if (!isDate(ast) || ast.encoding !== undefined) {
    return changed(ast, { ...mappedParts(ast, strictDates), encoding: ast.encoding?.map(strictLink) })
  }
  // This date may be the decoded side of a transformation, so it must expect a string only in JSON.
  const [link] = Schema.toCodecJson(Schema.make<Schema.Codec<unknown, unknown>>(ast)).ast.encoding ?? []
  return changed(ast, { annotations: { ...ast.annotations, toCodecJson: () => link && strictLink(link) } })
})
