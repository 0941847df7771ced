/**
 * Tells Effect's own defaults and encoded options from hand-written ones.
 *
 * `presentValue.ts` shows only that a transformation passes objects on. A hand-written one may still replace a scalar,
 * for example by decoding "" as `None`. Effect creates some of its functions anew for each schema, so they are compared
 * by their source. If one is not recognized, its values merely take the slower path.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"

const sourceOf = ({ transformation }: SchemaAST.Link): string | undefined =>
  transformation._tag === "Transformation"
    ? [transformation.decode, transformation.encode]
      .map((getter) => `${getter._tag} ${String(Reflect.get(getter, "transform"))}`).join("\n")
    : undefined

const builtIn: ReadonlyArray<string | undefined> = [
  Schema.OptionFromNullOr(Schema.String),
  Schema.OptionFromUndefinedOr(Schema.String),
  Schema.OptionFromNullishOr(Schema.String),
  Schema.OptionFromNullishOr(Schema.String, { onNoneEncoding: null }),
  Schema.OptionFromOptionalKey(Schema.String),
  Schema.OptionFromOptional(Schema.String),
  Schema.OptionFromOptionalNullOr(Schema.String),
  Schema.OptionFromOptionalNullOr(Schema.String, { onNoneEncoding: null }),
  Schema.String.pipe(Schema.withDecodingDefaultType(Effect.succeed(""))),
  Schema.String.pipe(Schema.withDecodingDefaultTypeKey(Effect.succeed("")))
].flatMap(({ ast }) => ast.encoding?.map(sourceOf) ?? [])

/** Whether Effect provides every transformation that a schema adds to the schema of its present value. */
export const addsOnlyBuiltIn = (ast: SchemaAST.AST, present: SchemaAST.AST): boolean =>
  ast.encoding?.every((link) =>
    present.encoding?.some(({ transformation }) => transformation === link.transformation) ||
    builtIn.includes(sourceOf(link))
  ) ?? true
