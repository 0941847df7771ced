/**
 * Checks what a command changed in the state: that it round-trips through a snapshot and passes its schema's checks.
 *
 * States are immutable, so a part that is the same object as before has already been checked. Changing one element of a
 * large collection costs one check of that element, however deeply it is nested.
 */
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import * as CompiledParsers from "../codec/compiledParsers.ts"
import { canGrow, type Check, checkParts } from "./incrementalCheck.ts"
import * as RoundTripCheck from "./roundTripCheck.ts"

/** Pass as the previous state to check every part of a state. */
export const noState = Symbol("noState")

/** Creates the check for the changed parts of a state with this schema. */
export const make = (ast: SchemaAST.AST): Check => {
  // A small value that always round-trips is faster to check as a whole.
  const incremental = RoundTripCheck.alwaysRoundTrips(ast) && !canGrow(ast) ? undefined : checkParts(ast, make)
  if (incremental === undefined) {
    const test = RoundTripCheck.make(ast)
    return (before, after, onInvalid) => after === before ? undefined : test(after, onInvalid)
  }
  const own = ownChecks(ast)
  return (before, after, onInvalid) =>
    after === before ? undefined : incremental(before, after, onInvalid) ?? own?.(after, onInvalid)
}

/** Creates the test for checks that apply to a whole collection or struct, such as its size. */
const ownChecks = ({ checks }: SchemaAST.AST): RoundTripCheck.Test | undefined => {
  if (checks === undefined) return undefined
  const schema = Schema.Unknown.check(...checks)
  const isValid = CompiledParsers.guard(schema)
  const parse = CompiledParsers.decoder(schema)
  return (value, onInvalid) => {
    if (!isValid(value)) onInvalid(RoundTripCheck.whyInvalid(parse, value))
    return undefined
  }
}
