/**
 * Checks that a stored value is a fixed point: decoding and encoding it once more leaves its snapshot text unchanged.
 * `Equal.equals` cannot show this, because it ignores the order of a record, `Map` or `Set`.
 */
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import { isCacheSensitive } from "../../schema/ast/schemaAst.ts"
import { withoutUndeclared } from "../../schema/codec/lossless/ambiguousUnions.ts"
import { lossless } from "../../schema/codec/parsers/uncheckedCodec.ts"
import * as StrictJson from "../../schema/values/strictJson.ts"
import * as StateHash from "../hash/stateHash.ts"

/** Converts between a value and its snapshot text. */
export const textCodec = (ast: SchemaAST.AST, stripsCaches = isCacheSensitive(ast)) => {
  const { decode, encode } = lossless(Schema.make<Schema.Codec<unknown, unknown>>(ast))
  return {
    read: (text: string) => decode(JSON.parse(text)),
    write: (value: unknown) => StrictJson.write(encode(stripsCaches ? withoutUndeclared(ast, value) : value))
  }
}

/** Creates the check, which returns the reason for a failure. `source` is the text that `stored` was decoded from. */
export const make = (ast: SchemaAST.AST): (stored: unknown, source?: string) => string | undefined => {
  const { read, write } = textCodec(ast)
  const verbatim = textCodec(ast, false)
  const hash = StateHash.make(ast)
  const hashOf = (value: unknown) => String([...hash(value)].at(-1))
  return (stored, source) => {
    // Try without stripping caches first. The value was just decoded, so no query has filled its caches.
    if (source !== undefined && verbatim.write(stored) === source) return undefined
    const text = write(stored)
    const restored = read(text)
    // The order of a `HashMap` or `HashSet` in the text may differ between processes. The hash ignores that order.
    const isSame = write(restored) === text || hashOf(restored) === hashOf(stored)
    return isSame ? undefined : "would be restored in another order or with other content"
  }
}
