/** Checks the assumptions of typed services before a node applies its first entry. See `shared/Assumptions.ts`. */
import * as Effect from "effect/Effect"
import * as SchemaAST from "effect/SchemaAST"
import { type Assumption, describe, holds, insist } from "../../shared/Assumptions.ts"
import { assertSupported, escapedKeys } from "../../shared/Platform.ts"
import { schemaCopies } from "../schema/ast/decodingDefault.ts"
import { classSchemas, isClass, partsOf, schemaIds } from "../schema/ast/schemaAst.ts"
import { isHashed } from "../schema/ast/shape.ts"
import { dateJson } from "../schema/codec/ordinary/ordinaryJson.ts"
import { jsonLinks } from "../schema/codec/parsers/jsonStrings.ts"
import { suspendedParsers } from "../schema/codec/parsers/stackSafe.ts"
import { valuePrototypes } from "../schema/values/fieldNames.ts"
import { generatedClasses } from "../schema/values/plainData.ts"
import { graphFields, isGraph } from "../schema/values/wrappedValues.ts"
import { hashTrees } from "../state/normalize/collectionDiff.ts"

/** The public API cannot replace these. */
const required = [schemaIds, classSchemas, schemaCopies, dateJson, jsonLinks, valuePrototypes, escapedKeys]

/** These have a fallback. Each is listed with the schemas that rely on it, and with the fallback's cost. */
const optional: ReadonlyArray<readonly [Assumption, (ast: SchemaAST.AST) => boolean, string]> = [
  [hashTrees, isHashed, "each change of such a collection visits all its elements"],
  [generatedClasses, isClass, "each new instance in a state is encoded twice"],
  [suspendedParsers, SchemaAST.isSuspend, "a deeply nested value can overflow the stack and stop the node"]
]

const refusal = "this node could diverge from the other members, and does not start"

/** Dies with `UnsupportedDependency` if an assumption without a fallback does not hold. Warns about each fallback. */
export const checkDependencies = Effect.fnUntraced(function*(states: ReadonlyArray<SchemaAST.AST>) {
  assertSupported()
  for (const assumption of required) insist(assumption, refusal)
  const parts = linkedIn(states)
  const graph = parts.find(isGraph)
  if (graph !== undefined) insist(graphFields(graph), refusal)
  for (const [assumption, relies, cost] of optional) {
    if (parts.some(relies) && !holds(assumption)) yield* Effect.logWarning(describe(assumption, cost))
  }
})

/** Returns the schemas, their descendants, and the schemas that they encode to. */
const linkedIn = (roots: ReadonlyArray<SchemaAST.AST>): ReadonlyArray<SchemaAST.AST> => {
  const found = new Set(roots)
  for (const ast of found) {
    for (const part of partsOf(ast)) found.add(part)
    for (const { to } of ast.encoding ?? []) found.add(to)
  }
  return [...found]
}
