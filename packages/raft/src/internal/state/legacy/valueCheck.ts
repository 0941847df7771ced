/** Tests whether a value is restored unchanged from a snapshot. **Frozen**, like `stateCheck.ts`, which calls it. */
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import { isExhaustion } from "../../primitives/resourceErrors.ts"
import { lineOf } from "../../reporting/defects.ts"
import * as KnownFields from "../../schema/ast/knownFields.ts"
import { isUnbounded } from "../../schema/ast/schemaAst.ts"
import * as CompiledParsers from "../../schema/codec/parsers/compiledParsers.ts"
import * as UncheckedCodec from "../../schema/codec/parsers/uncheckedCodec.ts"
import { isTooDeep, tooDeep } from "../../schema/values/depthLimit.ts"
import * as StrictJson from "../../schema/values/strictJson.ts"
import { alwaysRoundTrips, findChange, isPlain, whyInvalid } from "../normalize/roundTripCheck.ts"

/**
 * Returns why a value would not round-trip, or undefined if it does. Calls `onInvalid` if the value round-trips but
 * fails a schema check. Calls `onInvalid(hasUnknownField)` if the value would lose a field that the schema does not
 * declare.
 */
export type Test = (value: unknown, onInvalid: (reason: string) => void) => string | undefined

/** The reason that `Test` reports for an undeclared field; see `stripUnknownFields.ts`. */
export const hasUnknownField = "it has a field that the schema does not declare"

/** `hasOnlyKnownFields` is a fast test that a value has no undeclared fields. */
export const make = (ast: SchemaAST.AST, hasOnlyKnownFields = KnownFields.make(ast)): Test => {
  const skipsRoundTrip = alwaysRoundTrips(ast)
  const schema = Schema.make<Schema.Codec<unknown, unknown>>(ast)
  const codec = UncheckedCodec.make(schema)
  const isValid = CompiledParsers.guard(schema)
  const typed = CompiledParsers.decoder(Schema.toType(schema))
  const withoutExcess = UncheckedCodec.retryUnchecked(UncheckedCodec.closestIn(schema, typed))
  const needsDepthCheck = isUnbounded(ast)
  return (value, onInvalid) => {
    if (needsDepthCheck && isTooDeep(value, true)) return tooDeep
    const passes = isValid(value)
    if (skipsRoundTrip && passes) {
      if (!hasOnlyKnownFields(value)) onInvalid(hasUnknownField)
      return undefined
    }
    try {
      if (!passes) {
        withoutExcess(value)
        onInvalid(whyInvalid(typed, value))
      }
      const restored = codec.decode(JSON.parse(StrictJson.write(codec.encode(value))))
      // Undeclared fields are dropped on both sides of the comparison.
      const change = findChange(withoutExcess(value), restored, "")
      if (change === undefined && !hasOnlyKnownFields(value) && !hasSameFields(value, restored)) {
        onInvalid(hasUnknownField)
      }
      return change
    } catch (error) {
      if (isExhaustion(error)) throw error
      return lineOf(error)
    }
  }
}

/** Whether the round trip preserved all fields of a value. */
const hasSameFields = (value: unknown, restored: unknown): boolean => {
  if (!isPlain(value) || !isPlain(restored)) return true
  const names = Object.keys(value)
  return names.length === Object.keys(restored).length
    && names.every((name) => hasSameFields(Reflect.get(value, name), Reflect.get(restored, name)))
}
