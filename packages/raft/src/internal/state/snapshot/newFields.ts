/**
 * A required top-level field that a stored state lacks takes its value from the initial state, so adding one needs no
 * migration.
 */
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import type { Plan } from "./chunkPlan.ts"
import type { AddedFields } from "./streamingDecoder.ts"
import * as StreamingEncoder from "./streamingEncoder.ts"

/** The names of the required fields that were added to `schema` after a state with the `stored` fields was written. */
export const missingIn = (
  schema: Schema.Codec<unknown, unknown>,
  stored: ReadonlyArray<string>
): ReadonlyArray<string> => {
  const ast = SchemaAST.toEncoded(Schema.toCodecJson(schema).ast)
  if (ast._tag !== "Objects" || ast.indexSignatures.length > 0) return []
  const fields = new Map(ast.propertySignatures.map(({ name, type }) => [String(name), type]))
  // An unknown field beside a missing one suggests a rename, which needs a migration.
  if (stored.some((name) => !fields.has(name))) return []
  return [...fields].filter(([name, type]) => !SchemaAST.isOptional(type) && !stored.includes(name))
    .map(([name]) => name)
}

/** The JSON of these fields, as a snapshot of the initial state has it. */
export const initialOf = (plan: Plan, initial: unknown, names: ReadonlyArray<string>): AddedFields => {
  if (names.length === 0) return []
  const json: unknown = JSON.parse([...StreamingEncoder.write(plan, initial)].join(""))
  return Predicate.isObject(json) ? Object.entries(json).filter(([name]) => names.includes(name)) : []
}
