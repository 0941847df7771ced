/**
 * JSON codecs for a user's schemas.
 *
 * @since 0.1.0
 */
import type * as Schema from "effect/Schema"
import { toSchema } from "../internal/service/codec/losslessCodec.ts"

/**
 * Like `Schema.toCodecJson`, but fails if it would drop a field that is declared by a matching member of a union.
 *
 * @category constructors
 * @since 0.1.0
 */
export const lossless = <A>(schema: Schema.Codec<A, unknown>): Schema.Codec<A, unknown> => toSchema(schema)
