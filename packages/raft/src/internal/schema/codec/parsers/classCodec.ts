/** Converts between the instances of a `Schema.Class` and their fields, without running checks. */
import { identity } from "effect/Function"
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import * as CompiledParsers from "./compiledParsers.ts"
import type { Codec } from "./uncheckedCodec.ts"

/** Returns undefined if the class has no transformation from its fields. */
export const classCodecOf = (ast: SchemaAST.AST): Codec | undefined => {
  const transformation = ast.encoding?.[0].transformation
  if (transformation?._tag !== "Transformation") return undefined
  const codec = Schema.make<Schema.Codec<unknown, unknown>>(Schema.decodeTo(Schema.Any, transformation)(Schema.Any).ast)
  return {
    encode: transformation.encode._tag === "Passthrough" ? identity : CompiledParsers.encoder(codec),
    decode: CompiledParsers.decoder(codec)
  }
}
