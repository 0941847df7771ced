/**
 * Tests what a command has changed in a state: whether it comes back from a snapshot as it is, and whether it passes
 * the checks of its schema.
 *
 * States are immutable, so a part that is the same object as before was tested before. A command that changes one
 * member of a large collection costs the test of that member, whatever structs and collections are around it.
 */
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import * as CompiledParsers from "../codec/compiledParsers.ts"
import { canGrow, type Check, checkParts } from "./incrementalCheck.ts"
import * as RoundTripCheck from "./roundTripCheck.ts"

/** Stands for the state before the first one. Then a check tests all parts of a state. */
export const noState = Symbol("noState")

/** Makes the function that tests what is new in a state of this schema. */
export const make = (ast: SchemaAST.AST): Check => {
  // To look at the parts of a small value that is tested quickly would take longer.
  const inParts = RoundTripCheck.isQuick(ast) && !canGrow(ast) ? undefined : checkParts(ast, make)
  if (inParts === undefined) {
    const test = RoundTripCheck.make(ast)
    return (before, after, onInvalid) => after === before ? undefined : test(after, onInvalid)
  }
  const own = ownChecks(ast)
  return (before, after, onInvalid) =>
    after === before ? undefined : inParts(before, after, onInvalid) ?? own?.(after, onInvalid)
}

/** Makes the test for what the schema of a collection or a struct says of the whole, for example of its size. */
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
